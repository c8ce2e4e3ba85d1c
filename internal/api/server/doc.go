// Package server serves the watchers' HTTP API. It checks the caller's role, redirects to the leader, decodes a request and passes it to
// package control, which decides. routes.go lists the routes; openapi.json is generated from it. The package must not decide anything but
// access.
package server
