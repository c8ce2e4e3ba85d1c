package journal_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/journal"
)

var revokedAt = time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)

func TestRevocationMatchesByKeyOrByOwnerAndTime(t *testing.T) {
	byName := journal.Revocation{Role: "guard", Name: "db1", Before: revokedAt, Product: "shop"}
	byKey := journal.Revocation{Role: "guard", Name: "db1", Keys: []string{"k"}}
	for name, c := range map[string]struct {
		change    func(*journal.Credential)
		name, key bool
	}{
		"the certificate itself":  {func(*journal.Credential) {}, true, true},
		"an earlier key":          {func(c *journal.Credential) { c.Key = "old" }, true, false},
		"a later key":             {func(c *journal.Credential) { c.Key, c.Since = "new", revokedAt.Add(time.Millisecond) }, false, false},
		"the key in another role": {func(c *journal.Credential) { c.Role = "dump" }, false, true},
		"another product's db1":   {func(c *journal.Credential) { c.Key, c.Products = "other", []string{"wiki"} }, false, false},
		"another name":            {func(c *journal.Credential) { c.Key, c.Name = "other", "db2" }, false, false},
	} {
		cert := journal.Credential{Role: "guard", Name: "db1", Key: "k", Products: []string{"shop"}, Since: revokedAt.Add(-time.Hour)}
		c.change(&cert)
		assert.Equal(t, []bool{c.name, c.key}, []bool{byName.Covers(cert), byKey.Covers(cert)}, name)
	}
}

func TestRevokingCertificateEndsSessionsAndLoginLinksItIssued(t *testing.T) {
	s := journal.New()
	bob := &journal.Credential{Role: "operator", Name: "bob", Key: "b", Expires: revokedAt.Add(time.Hour)}
	ada := &journal.Credential{Role: "operator", Name: "ada", Key: "a", Expires: revokedAt.Add(100 * time.Hour)}
	index := uint64(0)
	do := func(c journal.Command) error {
		index++
		c.At = revokedAt
		return s.Apply(index, c.Encode())
	}
	link := func(hash, name string, issuer *journal.Credential) error {
		return do(journal.Command{SessionChange: &journal.SessionChange{Link: &journal.Link{Hash: hash, Until: revokedAt.Add(time.Minute),
			For: 12 * time.Hour, Session: journal.Session{Name: name, Way: journal.WayLink, Issuer: issuer}}}})
	}
	open := func(hash string) error {
		return do(journal.Command{SessionChange: &journal.SessionChange{Used: hash, Session: &journal.Session{Hash: hash}}})
	}
	for _, err := range []error{link("by bob", "ada", bob), link("by ada", "ada", ada), link("old bob", "bob", nil),
		link("old eve", "eve", nil), link("unused", "ada", bob), open("by bob"), open("by ada"), open("old bob"), open("old eve")} {
		require.NoError(t, err)
	}
	assert.Equal(t, bob.Expires, s.Sessions[0].Until, "no longer than the certificate")

	require.NoError(t, do(journal.Command{Revoke: &journal.Revocation{Role: "operator", Name: "bob", Before: revokedAt}}))
	s = s.Clone()
	require.Len(t, s.Sessions, 2)
	assert.Equal(t, []string{"by ada", "old eve"}, []string{s.Sessions[0].Hash, s.Sessions[1].Hash})
	assert.ErrorIs(t, open("unused"), journal.ErrStale)
	assert.ErrorIs(t, link("late", "ada", bob), journal.ErrStale)
}

func TestRefusedCertificatesDoNotFloodHistory(t *testing.T) {
	s := journal.New()
	require.NoError(t, s.ApplyCommand(1, journal.Command{At: revokedAt,
		Revoke: &journal.Revocation{Role: "follower", Name: "web1", Before: revokedAt}}))
	refuse := func(index uint64, after time.Duration) {
		require.NoError(t, s.ApplyCommand(index, journal.Command{At: revokedAt.Add(after),
			Refusal: &journal.Refusal{Revocation: 1, From: fmt.Sprint(index)}}))
	}
	for i := range 59 {
		refuse(uint64(2+i), time.Duration(i)*time.Minute)
	}
	assert.Len(t, s.History, 2, "one an hour")
	for i := range 2 * journal.MaxHistory {
		refuse(uint64(100+i), time.Duration(1+i)*time.Hour)
	}
	assert.Len(t, s.History, 51)
	assert.Equal(t, journal.WhatRevoke, s.History[0].What, "they push nothing else out")
}
