package load

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/testenv/loadtest"
)

// withLostComponent adds a component whose library no server has.
type withLostComponent struct{ *Server }

const installLost = "INSTALL COMPONENT 'file://component_lost'"

func (w withLostComponent) Begin(ctx context.Context, job restore.Job) (restore.Checkpoint, error) {
	lost := snapshot.Part{Kind: "component", Name: "file://component_lost", Create: installLost}
	job.Schema.Parts = slices.Concat([]snapshot.Part{lost}, job.Schema.Parts)
	return w.Server.Begin(ctx, job)
}

func TestRestoreInstallsThePasswordPolicyAndNamesAComponentThatItCannot(t *testing.T) {
	source, target := loadtest.Servers(t)
	defer func() { undone(t, source); undone(t, target) }()
	loadtest.Do(t, source, "CREATE DATABASE a", "CREATE USER older_than_the_policy",
		"INSTALL COMPONENT 'file://component_validate_password'", "SET GLOBAL validate_password.length = 14")
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	store := objecttest.NewMemory()
	m, _ := loadtest.TakeSnapshot(t, source, store, codec)

	into := newTarget(t, target, Options{PersistSettings: true})
	report, err := restore.LoadSnapshot(t.Context(), restore.LoadRequest{Store: store, Codec: codec, Manifest: m,
		Target: withLostComponent{into}})
	require.NoError(t, err)
	require.NoError(t, into.Close())

	assert.Equal(t, []string{"MEDIUM,14,1"}, loadtest.Words(t, target,
		"SELECT CONCAT_WS(',', @@validate_password.policy, @@validate_password.length, @@validate_password.number_count)"))
	assert.Equal(t, []string{"N"}, loadtest.Words(t, target, "SELECT account_locked FROM mysql.user WHERE User = 'older_than_the_policy'"))
	notes := map[string]string{}
	for _, n := range report.Notes {
		notes[n.SQL] = n.Text
		assert.NotContains(t, n.Text, "validate_password")
	}
	assert.Regexp(t, "component file://component_lost is at the source and not here: .*Can't open shared library", notes[installLost])
}
