// Package s3 has two S3 services for tests, the demo and the benchmarks: a fake one that can be made to misbehave, and a strict one.
// Package testenv must not import it, or whoever needs only a mysqld would link the SDK.
package s3
