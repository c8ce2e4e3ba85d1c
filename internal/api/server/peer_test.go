package server_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestIncompleteSiteRequestsNeverPromoteLocally(t *testing.T) {
	b, url := lost(t)
	for _, c := range []struct{ route, body, why string }{
		{"site-switchover", `{}`, "to names the site"},
		{"site-failover", `{"acceptDataLoss":true,"reason":"fire"}`, "to names the site"},
		{"site-failover", `{"to":"eu","acceptDataLoss":true}`, "reason is missing"},
		{"site-rejoin", `{"to":"eu"}`, "a rejoin has none"},
		{"peer", `{"remove":true,"site":"eu"}`, "cannot be combined"},
		{"peer", `{"site":"eu"}`, "no hosts"},
	} {
		assert.Contains(t, refusal(t, "POST", url+"/v1/products/shop/"+c.route, c.body, http.StatusBadRequest).Message, c.why)
	}
	assert.Nil(t, b.State().Products["shop"].Open)
}
