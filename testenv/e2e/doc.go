// Package e2e has the bed of the end-to-end tests. Those tests are in the packages below it, one for each subject.
// They run the built failoverd program against real MySQL servers, as an operator would.
//
// Only tests may import this package: it must not be linked into the program.
package e2e
