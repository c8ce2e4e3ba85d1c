package metrics

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/released"
)

func TestMetricsOfEarlierReleasesStillExist(t *testing.T) {
	var source string
	files, err := filepath.Glob("*.go")
	require.NoError(t, err)
	for _, name := range files {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		source += string(text)
	}
	var named []string
	for _, m := range regexp.MustCompile(`gauge\("(\w+)"`).FindAllStringSubmatch(source, -1) {
		named = append(named, "failoverd_"+m[1])
	}
	metrics, err := released.Lines("metrics.txt")
	require.NoError(t, err)
	assert.Subset(t, named, metrics)
}
