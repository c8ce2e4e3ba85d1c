package backup

import (
	"testing"
	"time"

	"filippo.io/age"
	"github.com/hashicorp/go-hclog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

func codecWithNewKey(t *testing.T) *snapshot.Codec {
	key, err := snapshot.GenerateKey()
	require.NoError(t, err)
	codec, err := snapshot.NewEncryptedCodec(snapshot.EncryptionKeys{Recipients: []age.Recipient{key.Recipient()},
		Identities: []age.Identity{key}})
	require.NoError(t, err)
	return codec
}

func TestOnlyBackupsAfterTheLossOfAKeyArePromisedAndTheyCanBeRestored(t *testing.T) {
	lost, fresh := codecWithNewKey(t), codecWithNewKey(t)
	l := newLife(t, 1, lost, fresh)
	l.write(2)
	l.ship()
	l.writer = &snapshot.Repository{Product: "shop", Codec: fresh, Stores: l.writer.Stores}
	serviceTold := func(keyless wire.Keyless) *Service {
		runner := &Runner{Repository: l.writer, Logger: hclog.NewNullLogger()}
		s := NewService(ServiceConfig{Product: "shop", Every: time.Hour, Work: runner, Logger: runner.Logger, Stores: []string{"near", "far"}})
		s.survey = runner.Survey(t.Context())
		s.orders.Keyless = keyless
		return s
	}
	assert.True(t, serviceTold("").Report(l.now).RecoveryPoint().Known(), "a person has the key")
	before := serviceTold(wire.KeylessEarlier)
	report := before.Report(l.now)
	assert.False(t, report.RecoveryPoint().Known())
	assert.Nil(t, report.Restorable.Takes)
	assert.Equal(t, "no backup can be restored, for nobody is known to hold the key", report.Restorable.RangeText())
	assert.Equal(t, "the newest snapshot is encrypted for another key", before.whyUrgentLocked())

	l.snapshot()
	after := serviceTold(wire.KeylessEarlier)
	report = after.Report(l.now)
	assert.True(t, report.RecoveryPoint().Known())
	assert.Equal(t, l.now, report.Restorable.Oldest)
	assert.Equal(t, 1, report.Restorable.Keyless)
	assert.Empty(t, after.whyUrgentLocked())
	assert.False(t, serviceTold(wire.KeylessAll).Report(l.now).RecoveryPoint().Known(), "the log is written for a key that nobody has")

	l.requireRestored(restore.Wanted{}, l.history, "the last segment is still of the lost key")
	l.write(2)
	l.ship()
	l.requireRestored(restore.Wanted{}, l.history)
	_, _, err := l.restore(restore.Wanted{ToGTIDs: setOf(l.history[:2])})
	assert.ErrorIs(t, err, snapshot.ErrNoIdentity)
}

func TestNoWindowReachesAcrossTheTimeOfALostKey(t *testing.T) {
	held := codecWithNewKey(t)
	l := newLife(t, 1, held, held)
	for _, codec := range []*snapshot.Codec{codecWithNewKey(t), held} {
		l.writer.Codec = codec
		l.write(2)
		l.ship()
		l.snapshot()
	}
	anew := l.now
	l.write(2)
	l.ship()
	stored, errs := l.reader.List(t.Context())
	holdings := ReadHoldings(t.Context(), l.reader, stored, errs)
	holdings.keyless = wire.KeylessEarlier
	restorable := holdings.Restorable()
	require.Len(t, restorable.Windows, 1)
	assert.Equal(t, anew, restorable.Windows[0].From)
	assert.Equal(t, 1, restorable.Snapshots, "the first one, without its log")
}
