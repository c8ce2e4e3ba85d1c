// Package errant keeps the transactions that a server executed and its chain did not, before the server is rebuilt: as the binary log they
// are in, and as SQL that a person can read and replay. The package must not decide whether a server is rebuilt.
package errant

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"filippo.io/age"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/pki/agekey"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Log is the binary log of the server that holds the errant transactions. Its methods return the server's errors.
type Log interface {
	// Status reads the server's current status.
	Status(ctx context.Context) (topology.Facts, error)
	// ReadBinlog reads the binary log from its beginning, without the transactions
	// of without, and gives each raw event to yield, a format description before any
	// other. It returns when yield wants no more or the end of the log is reached.
	ReadBinlog(ctx context.Context, without gtidset.Set, yield func(event []byte) (more bool, err error)) error
}

// Source is a Log that can also describe the server's tables.
type Source interface {
	Log
	// Columns describes a table as it is now, in order; none when there is no such table.
	Columns(ctx context.Context, schema, table string) ([]Column, error)
}

// Column is one column of a table.
type Column struct {
	Name string
	// Key is true if the column is part of the primary key.
	Key bool
	// Generated is true for a generated column, which cannot be written.
	Generated bool
}

// Request names the errant transactions to save, and their server. Product and Server are segments of object keys.
type Request struct {
	Product string
	Server  string
	// Epoch is the chain's epoch when the transactions were found.
	Epoch uint64
	Set   gtidset.Set
	// CutOff is true if "failoverd rewind" removes the transactions from the server's binary log.
	CutOff bool
	// Store is the store's name, for messages. It is empty for the store that operators expect.
	Store string
	// Recipients are the age public keys for which the transactions are encrypted. With none, they are stored unencrypted.
	Recipients []string
}

// Manifest describes a set of saved errant transactions. It is written last, so it proves that the save is complete. It holds no rows and
// is never encrypted.
type Manifest struct {
	Product string `json:"product"`
	Server  string `json:"server"`
	UUID    string `json:"uuid"`
	Version string `json:"version"`
	Epoch   uint64 `json:"epoch"`
	// Set holds the GTIDs that were requested, Found those that are saved, and Missing those that the server's binary log lacks.
	Set     gtidset.Set `json:"set"`
	Found   gtidset.Set `json:"found"`
	Missing gtidset.Set `json:"missing,omitzero"`
	// Fingerprint tells these transactions from others with the same GTIDs. Releases up to 0.4.0 wrote none.
	Fingerprint string `json:"fingerprint,omitempty"`
	// CutOff is true if "failoverd rewind" removed the transactions from the binary log before the server started. Before is the part of Set
	// that an earlier rewind saved under another manifest. The server may still have those transactions in its data.
	CutOff bool        `json:"cutOff,omitempty"`
	Before gtidset.Set `json:"before,omitzero"`
	// Recipients are the age public keys for which each part is encrypted. With none, the parts are not encrypted.
	Recipients []string `json:"recipients,omitempty"`
	// Binlog and SQL each list the parts of one file. To get the file, decrypt its parts and concatenate them in this order.
	Binlog  []Part    `json:"binlog"`
	SQL     []Part    `json:"sql"`
	SavedAt time.Time `json:"savedAt"`
}

// Part is one stored object of a saved file. Its size and hash are those of the stored bytes.
type Part struct {
	Key    string `json:"key"`
	Bytes  int    `json:"bytes"`
	SHA256 string `json:"sha256"`
}

const manifestName = "manifest.json"

// Save writes the errant transactions r.Set to the store, unless they are saved already. It returns their location: the key prefix
// errant/PRODUCT/SERVER/HASH, and the store's name if it has one. Transactions that the binary log lacks are listed in the manifest and in
// a *topology.UnsavedError; the rest is still saved, because it exists nowhere else. It needs memory for one part and the largest event.
func Save(ctx context.Context, source Source, store object.Store, r Request) (where string, err error) {
	prefix, saved, err := findSaved(ctx, source, store, r)
	if err == nil && saved.Set.Contains(r.Set) {
		return saved.describeLocation(r.location(prefix))
	}
	if err != nil && !errors.Is(err, object.ErrNotFound) {
		return "", err
	}
	m, err := writeParts(ctx, source, store, prefix, r)
	if err != nil {
		return "", fmt.Errorf("save errant transactions of %s: %w", r.Server, err)
	}
	if !m.Missing.Empty() {
		earlier, err := rewoundGTIDs(ctx, store, Prefix(r.Product)+r.Server+"/")
		if err != nil {
			return "", err
		}
		m.Before, m.Missing = m.Missing.Common(earlier), m.Missing.Minus(earlier)
	}
	body, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return "", err
	}
	// Another saver was first and has saved the same.
	if _, err := store.Put(ctx, prefix+"/"+manifestName, body, object.IfAbsent); err != nil && !errors.Is(err, object.ErrConflict) {
		return "", err
	}
	return m.describeLocation(r.location(prefix))
}

// Prefix returns the key prefix of all that is saved for a product.
func Prefix(product string) string { return "errant/" + product + "/" }

// List returns the objects that are the manifests of a product.
func List(ctx context.Context, store object.Store, product string) ([]object.Entry, error) {
	entries, err := store.List(ctx, Prefix(product))
	return slices.DeleteFunc(entries, func(e object.Entry) bool { return !strings.HasSuffix(e.Key, "/"+manifestName) }), err
}

// location returns the key prefix together with the store's name, for messages.
func (r Request) location(prefix string) string {
	if r.Store == "" {
		return prefix
	}
	return prefix + " in the store " + r.Store
}

// ReadManifest reads the manifest under the key prefix of one saved set.
func ReadManifest(ctx context.Context, store object.Store, prefix string) (Manifest, error) {
	var m Manifest
	o, err := store.Get(ctx, prefix+"/"+manifestName)
	if err != nil {
		return m, err
	}
	if err := json.Unmarshal(o.Body, &m); err != nil {
		return m, fmt.Errorf("%s/%s: %w", prefix, manifestName, err)
	}
	return m, nil
}

// rewoundGTIDs returns all transactions that "failoverd rewind" has cut off one server's binary log, according to the stored manifests.
// server is the key prefix of that server's manifests.
func rewoundGTIDs(ctx context.Context, store object.Store, server string) (gtidset.Set, error) {
	var found gtidset.Set
	entries, err := store.List(ctx, server)
	if err != nil {
		return found, err
	}
	for _, e := range entries {
		prefix, ok := strings.CutSuffix(e.Key, "/"+manifestName)
		if !ok {
			continue
		}
		m, err := ReadManifest(ctx, store, prefix)
		if err != nil {
			return found, err
		}
		if m.CutOff {
			found = found.Union(m.Found)
		}
	}
	return found, nil
}

// describeLocation returns prefix, the key prefix of the saved transactions, with remarks for the operator. If some transactions are
// missing, it returns a *topology.UnsavedError too.
func (m Manifest) describeLocation(prefix string) (string, error) {
	if len(m.Recipients) > 0 {
		prefix += " (encrypted like the backups: \"age -d -i IDENTITY FILE\" reads a file)"
	}
	if m.Missing.Empty() {
		return prefix, nil
	}
	where := fmt.Sprintf("%s (without %d of %d transactions, which the binary log no longer holds)", prefix, m.Missing.Count(), m.Set.Count())
	return where, &topology.UnsavedError{Set: m.Missing, Where: where}
}

// writeParts reads the binary log once, and stores the requested transactions both as a binary log and as SQL.
func writeParts(ctx context.Context, source Source, store object.Store, prefix string, r Request) (_ Manifest, err error) {
	recipients, err := agekey.ParseRecipients(r.Recipients)
	if err != nil {
		return Manifest{}, err
	}
	facts, err := source.Status(ctx)
	if err != nil {
		return Manifest{}, err
	}
	m := Manifest{Product: r.Product, Server: r.Server, UUID: facts.UUID, Version: facts.Version, Epoch: r.Epoch,
		Set: r.Set, CutOff: r.CutOff, Recipients: r.Recipients, SavedAt: time.Now().UTC().Truncate(time.Second)}
	// A server refuses to send a log that begins after what its reader lacks.
	without := facts.Executed.Minus(r.Set).Union(facts.Purged)
	there := r.Set.Minus(r.Set.Minus(facts.Executed)).Minus(facts.Purged)
	binlog := &partWriter{ctx: ctx, store: store, prefix: prefix + "/binlog", recipients: recipients}
	text := &partWriter{ctx: ctx, store: store, prefix: prefix + "/changes", suffix: ".sql", recipients: recipients}
	defer func() {
		if err != nil {
			binlog.abandon()
			text.abandon()
		}
	}()
	if err := text.write(sqlFileHeader(m)); err != nil {
		return Manifest{}, err
	}
	reader := extractor{Wanted: there, binlog: binlog, sql: &sqlWriter{ctx: ctx, source: source, out: text}}
	if !there.Empty() {
		first := fingerprinter{set: there}
		if err := source.ReadBinlog(ctx, without, func(raw []byte) (bool, error) {
			if _, err := first.handleEvent(raw); err != nil {
				return false, err
			}
			return reader.handleEvent(raw)
		}); err != nil {
			return Manifest{}, err
		}
		m.Fingerprint = first.sum
	}
	m.Found = reader.Found
	m.Missing = r.Set.Minus(m.Found)
	if reader.Open {
		return Manifest{}, errors.New("the binary log ended within a transaction")
	}
	if m.Binlog, err = binlog.finish(); err != nil {
		return Manifest{}, err
	}
	m.SQL, err = text.finish()
	return m, err
}

// maxPartBytes is the largest size of a part (one stored object of a saved file), before encryption.
const maxPartBytes = 16 << 20

// partWriter writes one file to a store as a series of objects. Their names contain the hash of their content, so that the parts of two
// concurrent savers do not mix.
type partWriter struct {
	ctx            context.Context // the context of the Save call
	store          object.Store
	prefix, suffix string
	recipients     []age.Recipient
	buffer         bytes.Buffer
	done           []Part // the parts that are stored
}

// write appends text. It splits text only if that is larger than one part.
func (p *partWriter) write(text []byte) error {
	for p.buffer.Len() > 0 && p.buffer.Len()+len(text) > maxPartBytes {
		if err := p.flush(); err != nil {
			return err
		}
	}
	for len(text) > maxPartBytes {
		p.buffer.Write(text[:maxPartBytes])
		if err := p.flush(); err != nil {
			return err
		}
		text = text[maxPartBytes:]
	}
	p.buffer.Write(text)
	return nil
}

// flush stores the buffer as the next part, encrypted if there are recipients.
func (p *partWriter) flush() error {
	body, extension, err := encryptPart(p.buffer.Bytes(), p.recipients)
	if err != nil {
		return err
	}
	sum := sha256.Sum256(body)
	part := Part{Bytes: len(body), SHA256: hex.EncodeToString(sum[:])}
	part.Key = fmt.Sprintf("%s-%06d-%s%s%s", p.prefix, len(p.done)+1, part.SHA256[:8], p.suffix, extension)
	if _, err := p.store.Put(p.ctx, part.Key, body, object.IfAbsent); err != nil && !errors.Is(err, object.ErrConflict) {
		return err
	}
	p.buffer.Reset()
	p.done = append(p.done, part)
	return nil
}

// finish stores the rest of the buffer, and returns all parts of the file.
func (p *partWriter) finish() ([]Part, error) {
	if p.buffer.Len() == 0 {
		return p.done, nil
	}
	err := p.flush()
	return p.done, err
}

// abandon deletes the encrypted parts of a failed save, because each attempt gives them new names. It keeps unencrypted parts, which a
// concurrent save may share.
func (p *partWriter) abandon() {
	if len(p.recipients) == 0 {
		return
	}
	for _, part := range p.done {
		_ = p.store.Delete(p.ctx, part.Key) // one that stays is in no manifest
	}
}
