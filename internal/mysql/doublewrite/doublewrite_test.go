package doublewrite

import (
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestDoublewriteFilesAreRemovedOnlyBeforeTheStartThatCompletesAClone(t *testing.T) {
	const copied, list = "mysql.ibd.#clone", "#clone/#replace_files"
	for fact, c := range map[string]struct {
		files   []string
		removed int
	}{
		"the copy is complete":              {[]string{copied, list}, 2},
		"a crash long after a clone":        {[]string{"#clone/#view_status"}, 0},
		"a crash during the copy":           {[]string{copied, list, "#clone/#status_in_progress"}, 0},
		"the copy has failed":               {[]string{copied, list, "#clone/#status_error"}, 0},
		"a crash in the start that ends it": {[]string{"mysql.ibd.#clone_save", list}, 0},
	} {
		dir, files := t.TempDir(), fstest.MapFS{}
		for _, name := range append(c.files, "#dw/#ib_16384_0.dblwr", "#dw/#ib_16384_0.bdblwr", "#dw/ibdata1") {
			files[name] = &fstest.MapFile{}
		}
		require.NoError(t, os.CopyFS(dir, files))

		removed, err := RemoveOld(dir, filepath.Join(dir, "#dw"))

		require.NoError(t, err, fact)
		assert.Len(t, removed, c.removed, fact)
		left, _ := os.ReadDir(filepath.Join(dir, "#dw"))
		assert.Len(t, left, 3-c.removed, fact)
	}
}
