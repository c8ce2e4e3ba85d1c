//go:build !linux

package harness

import "errors"

var givenCores = []int{0, 1}

func confine(int, []int) error { return errors.New("only Linux can pin a process to a core") }
