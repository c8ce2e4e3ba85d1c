package server

// Patterns returns the pattern of every JSON route.
func Patterns() []string {
	var out []string
	for _, r := range (&handler{}).routes() {
		out = append(out, r.pattern)
	}
	return out
}
