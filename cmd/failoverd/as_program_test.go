package main

import (
	"os"
	"testing"
)

// asProgram is the environment variable that makes the test binary run as failoverd. Tests that give the program to a
// shell or a plugin use it, and need no second link.
const asProgram = "FAILOVERD_TEST_AS_PROGRAM"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		main()
	}
	_ = os.Setenv("FAILOVERD_CLIENT", os.DevNull) // the program that a test starts does not read the developer's client file
	os.Exit(m.Run())
}
