// Command which prints the path of the mysqld that the tests would run, and fetches it if need be. It must not choose a mysqld itself:
// package testenv does.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/failoverd/failoverd/testenv"
)

func main() {
	in, err := testenv.FindServer(context.Background(), func(text string) { fmt.Fprintln(os.Stderr, text) })
	if err != nil {
		fmt.Fprintln(os.Stderr, "which:", err)
		os.Exit(1)
	}
	fmt.Println(in.Mysqld)
}
