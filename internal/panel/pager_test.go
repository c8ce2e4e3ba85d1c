package panel

import (
	"net/url"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestLongListIsPaginated(t *testing.T) {
	all := make([]int, 2*pageSize+1)
	for i := range all {
		all[i] = i
	}
	for _, x := range []struct {
		page        string
		first, n    int
		back, next  string
		from, to, o int
	}{
		{"", 0, pageSize, "", "?page=2&q=a+b", 1, pageSize, len(all)},
		{"2", pageSize, pageSize, "?page=1&q=a+b", "?page=3&q=a+b", pageSize + 1, 2 * pageSize, len(all)},
		{"99", 2 * pageSize, 1, "?page=2&q=a+b", "", len(all), len(all), len(all)},
		{"-1", 0, pageSize, "", "?page=2&q=a+b", 1, pageSize, len(all)},
	} {
		shown, p := paginate(url.Values{"q": {"a b"}, "page": {x.page}}, all)
		assert.Len(t, shown, x.n)
		assert.Equal(t, x.first, shown[0])
		assert.Equal(t, pager{From: x.from, To: x.to, Of: x.o, Back: x.back, Next: x.next}, p)
	}
	shown, p := paginate(url.Values{"page": {"2"}}, all[:pageSize])
	assert.Len(t, shown, pageSize)
	assert.Empty(t, p)
}
