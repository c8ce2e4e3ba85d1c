package panel

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/test/apitest"
)

func TestLiveStreamSendsPlanProgressImmediately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "shop")
		heard := w.open("/products/shop", "")
		switchOver(t, w.backend, "shop", "db2")
		until(t, heard, "Switchover from db1 to db2 plan 1")
		for i := range 5 {
			began := time.Now()
			w.backend.Step("shop", fmt.Sprintf("note %d", i), 7)
			until(t, heard, fmt.Sprintf("note %d", i))
			assert.Less(t, time.Since(began), 300*time.Millisecond)
		}
		w.backend.Finish("shop")
		until(t, heard, "Master db1 handed over to db2") // the plan is over, and in this world nothing else happened
		assert.Contains(t, words(w.page("/products/shop")), "Master db1 handed over to db2")
	})
}

func TestLiveStreamSendsOnlyChangedParts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "blog", "shop")
		heard := w.open("/", "")
		w.backend.See("shop", apitest.LostViews("shop", "db3")...)
		c := until(t, heard, "shop At risk")
		assert.Contains(t, words(c.html), "1 at risk")
		assert.NotContains(t, c.html, "blog")
		assert.Contains(t, c.html, `<template><div id="tally"`)

		again := w.open("/", c.id) // the browser lost its connection, and nothing happened
		w.backend.See("blog", apitest.LostViews("blog", "db3")...)
		assert.NotContains(t, until(t, again, "blog At risk").html, elementID("p", "shop"))
		all := w.open("/", "another-1") // the watcher was started anew meanwhile
		assert.Contains(t, until(t, all, "blog At risk").html, elementID("p", "shop"))
	})
}

func TestLiveStreamReloadsThePageWhenElementsAreAddedOrRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "shop")
		heard := w.open("/", "")
		w.backend.AddShop("wiki")
		for c := range heard {
			if c.name == "reload" {
				return
			}
		}
		t.Fatal("the connection ended")
	})
}

func TestLiveStreamReportsNoLeaderAndUnreachableWatchers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "shop")
		heard := w.open("/", "")
		w.backend.Lose()
		until(t, heard, "No watcher leads. Until one does, nobody is promoted and no request is accepted. This is what watcher w1 sees; "+
			"a leader answered last")
		w.watcher.CloseClientConnections()
		w.watcher.Close()
		until(t, heard, "No watcher answers. This is how it was at")
		assert.Contains(t, words(w.page("/products/shop")), "No watcher answers. This is how it was at")
	})
}
