// Package probe is how one watcher learns the state of the servers. A Set pings each server, reads its status and writes heartbeats to
// masters. An Observation turns those answers into a topology.Sighting. A Pacer slows such routine work down when CPU is short.
//
// It must not judge a chain, or write anything to a server but the heartbeat row. It knows neither the journal nor the other watchers.
package probe
