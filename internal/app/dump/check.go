package dump

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	source "github.com/failoverd/failoverd/internal/backup/dump"
	"github.com/failoverd/failoverd/internal/backup/scratch"
	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/object/selftest"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology"
)

// Findings holds the messages that Setup.Check produces, by severity.
type Findings struct {
	// Problems must be fixed. Warnings do not stop the backups to the configured stores. Notes describe what the service will do.
	Problems, Warnings, Notes []string
}

const unconfiguredStoreHelp = "Add it to dump.yaml with its credentials. \"failoverd backup run --weaken stores\" gives it up"

// Check tests the dump service's setup. It examines the backups' policy, the stores, the MySQL account, and starting a server for drills.
func (s *Setup) Check(ctx context.Context) Findings {
	f := s.checkPolicy(ctx)
	f.Problems = append(s.checkServers(ctx), f.Problems...)
	return f
}

// checkPolicy computes the backup policy without storing it, and tests the policy's stores and encryption keys.
func (s *Setup) checkPolicy(ctx context.Context) (f Findings) {
	s.policy = s.policies.effectivePolicy(ctx, nil)
	f.Problems, f.Warnings = s.policy.Weaker, s.policy.Warnings
	if s.policy.Halt != nil {
		f.Problems = append(f.Problems, s.policy.Halt.Error())
	} else {
		f.Notes = append(f.Notes, "the backups' policy: "+s.policy.Policy.String())
	}
	if s.policy.InClearUnchosen() {
		text := "the backups are in clear, and nobody has chosen that. "
		if errors.Is(s.refuseKeyring(ctx), errKeyring) {
			text = "MySQL has a keyring, so the backups do not go on in clear unless you choose that. "
		}
		f.Warnings = append(f.Warnings, text+snapshot.HelpEncryptOrNot)
	}
	if s.policy.Unknown != "" && s.policy.Halt == nil {
		f.Warnings = append(f.Warnings, "no backup expires: "+s.policy.Unknown)
	}
	if s.lacksDecryptionKey() {
		f.Notes = append(f.Notes, "this host lacks the backups' identity. Unless the watchers give it to the service, or "+
			"encryption.identity names it, every snapshot is a full one, no drill can run here, and scrubs compare only the size of a snapshot")
	} else if s.whyNoDrills() != "" {
		f.Notes = append(f.Notes, "no drill can run: "+s.whyNoDrills())
	} else if s.cfg.Drill.Every <= 0 {
		f.Notes = append(f.Notes, fmt.Sprintf(`no drill is scheduled (drill.every): run "failoverd backup drill %s" after the first `+
			"snapshot", s.cfg.Product))
	}
	if _, err := s.policies.codec(s.policy.Policy.Recipients); err != nil {
		f.Problems = append(f.Problems, err.Error())
	}
	further, err := s.openPolicyStores(ctx)
	if err != nil {
		f.Problems = append(f.Problems, err.Error())
	}
	for i, store := range s.stores {
		if err := s.testStore(ctx, store); err != nil && i < len(s.cfg.Stores) {
			f.Problems = append(f.Problems, err.Error())
		} else if err != nil {
			further = append(further, err)
		}
	}
	for _, err := range further {
		f.Warnings = append(f.Warnings, fmt.Sprintf("%v. Only the backups' policy names this store. %s", err, unconfiguredStoreHelp))
	}
	return f
}

// testStore runs the self-test of the operations that backups need in a store.
func (s *Setup) testStore(ctx context.Context, store snapshot.NamedStore) error {
	ctx, cancel := context.WithTimeout(ctx, 2*storeTimeout)
	defer cancel()
	if err := selftest.Backups(ctx, store.Store, s3.DumpSelfTests+s.cfg.Server.Name+"/"); err != nil {
		return fmt.Errorf("store %s: %w", store.Name, err)
	}
	return nil
}

// checkServers returns the problems with the dump slave, and with the temporary servers for physical backups and drills.
func (s *Setup) checkServers(ctx context.Context) (problems []string) {
	missing, err := source.MissingGrants(ctx, s.server)
	if err != nil {
		help := "\"failoverd grants --dump\" prints how to create the account"
		if errors.Is(err, topology.ErrUnreachable) {
			help = "server.addr is where the dump slave listens"
		}
		problems = append(problems, fmt.Sprintf("server %s: %v: %s", s.cfg.Server.Addr, err, help))
	}
	for _, grant := range missing {
		problems = append(problems, fmt.Sprintf("server %s: the account lacks a privilege: %s", s.cfg.Server.Addr, grant))
	}
	if s.cfg.Base.Dir != "" && s.cfg.Base.FromBytes == 0 {
		if err := s.newCloner().Check(ctx); err != nil {
			problems = append(problems, fmt.Sprintf("base: %v", err))
		}
	}
	if s.whyNoDrills() != "" {
		return problems
	}
	if s.cfg.Drill.Every > 0 && s.lacksDecryptionKey() {
		problems = append(problems, "drill: a drill must decrypt the backups: set encryption.identity, or remove drill.every and "+
			"run \"failoverd backup drill --identity FILE\" on a machine that has the identity")
	} else if s.cfg.Drill.Every > 0 {
		if err := s.checkDrillServer(ctx); err != nil {
			problems = append(problems, fmt.Sprintf("drill: %v", err))
		}
	}
	return problems
}

// lacksDecryptionKey reports whether backups are encrypted, but the host has no private key that decrypts them.
func (s *Setup) lacksDecryptionKey() bool {
	return len(s.policy.Policy.Recipients) > 0 && !s.policies.keys.all().Opens(s.policy.Policy.Recipients...)
}

// checkDrillServer starts an empty MySQL server in the directory for drills, and removes it again.
func (s *Setup) checkDrillServer(ctx context.Context) error {
	mysqld := cmp.Or(s.cfg.Drill.Mysqld, s.cfg.Base.Mysqld)
	server, err := scratch.Temporary(ctx, scratch.Options{Dir: s.cfg.Drill.Dir, Mysqld: mysqld, Work: 1})
	if err != nil {
		return err
	}
	return server.Remove()
}
