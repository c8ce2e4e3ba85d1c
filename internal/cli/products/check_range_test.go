package products

import (
	"math"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestThresholdRangesFollowNagiosSyntax(t *testing.T) {
	for text, want := range map[string]struct{ alert, fine []float64 }{
		"":       {nil, []float64{-1, 0, 1e9, math.Inf(1)}},
		"10":     {[]float64{-1, 10.1, math.Inf(1)}, []float64{0, 10}},
		"10:":    {[]float64{9.9}, []float64{10, 1e9}},
		"~:10":   {[]float64{11}, []float64{-1e9, 10}},
		"10:20":  {[]float64{9, 21}, []float64{10, 20}},
		"@10:20": {[]float64{10, 15, 20}, []float64{9, 21}},
		"0":      {[]float64{1}, []float64{0}},
	} {
		r, err := parseRange(text)
		require.NoError(t, err, text)
		for _, v := range want.alert {
			assert.True(t, r.isViolatedBy(v), "%q: %g", text, v)
		}
		for _, v := range want.fine {
			assert.False(t, r.isViolatedBy(v), "%q: %g", text, v)
		}
	}
	for _, wrong := range []string{"x", "20:10", "10:20:30", ":", "@", "5m", "~", "nan", "1e999"} {
		_, err := parseRange(wrong)
		assert.Error(t, err, wrong)
	}
}
