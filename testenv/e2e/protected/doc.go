// Package protected holds only tests. On real deployments they show that "protected" is true: no write is lost, no commit waits for ever
// and no server is wiped while status is green. It must not be imported: shared helpers belong in testenv/e2e.
package protected
