package testenv

import "os"

// IsLong reports whether the tests run under "make test-long", where they try every case and the full sizes.
func IsLong() bool { return os.Getenv("FAILOVERD_LONG") != "" }

// Long skips a test that only "make test-long" runs. That target runs every test file that calls Long or [IsLong].
func Long(t interface{ Skip(...any) }) {
	if !IsLong() {
		t.Skip(`"make test-long" runs it`)
	}
}
