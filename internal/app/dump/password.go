package dump

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/google/renameio/v2"
	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/host/owned"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/mysql"
)

// passwordFile is the path of the file with the MySQL passwords that the leader has sent, one a line, newest first. It lets the dump
// service and the commands on its host log in while no watcher answers.
type passwordFile string

func passwordFileOf(product string) passwordFile {
	return passwordFile(filepath.Join(config.DumpStateDir(), "passwords-"+product))
}

// read returns the stored passwords, or none if the file cannot be read. Logins then try only the configured password.
func (f passwordFile) read() []string {
	text, _ := os.ReadFile(string(f))
	return strings.Fields(string(text))
}

// add stores password as the newest in the file, and drops the oldest ones beyond the limit.
func (f passwordFile) add(password string) error {
	all := append([]string{password}, slices.DeleteFunc(f.read(), func(p string) bool { return p == password })...)
	text := strings.Join(all[:min(len(all), journal.MaxPasswordSets)], "\n") + "\n"
	err := renameio.WriteFile(string(f), []byte(text), 0o600, renameio.WithTempDir(filepath.Dir(string(f))))
	owned.Adopt(string(f))
	return err
}

// dumpAccount returns the MySQL account for backups. It tries the passwords that the leading watcher has sent before the configured one.
func dumpAccount(cfg config.Dump) (mysql.Account, error) {
	password, err := cfg.MySQL.Password.Read()
	if err != nil {
		return mysql.Account{}, fmt.Errorf("mysql.password: %w", err)
	}
	file := passwordFileOf(cfg.Product)
	return mysql.Account{User: cfg.MySQL.User, Password: password}.WithKeyring(func() []string {
		all := file.read()
		if slices.Contains(all, password) {
			return all
		}
		return append(all, password)
	}), nil
}

// passwordSaver saves the MySQL passwords that the leader sends to the dump service.
type passwordSaver struct {
	file passwordFile
	user string
	log  hclog.Logger
	// kept is the ID of the latest password that was saved, and failed the ID of the latest that could not be saved.
	kept, failed atomic.Uint64
}

// save writes a password to the password file. It skips the password of any account but the configured one.
func (k *passwordSaver) save(p wire.Password) {
	if p.User == k.user {
		if err := k.file.add(p.Password); err != nil {
			if k.failed.Swap(uint64(p.ID)) != uint64(p.ID) {
				k.log.Error("the new password of the dump account cannot be stored", "error", err)
			}
			return
		}
	}
	k.kept.Store(uint64(p.ID))
}
