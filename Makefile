# "make" alone prints the targets. Needs Go and make.
SHELL := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help
.DELETE_ON_ERROR:

GO      ?= go
VERSION := $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)
BIN     := bin/failoverd
SEEDS   ?= 10000
FIRST   ?= 1
MODE    ?= safety
SEED    ?= 1
ONLY    ?=
TOOL    := $(GO) tool -modfile=.ci/tools.mod

# What needs no race detector is compiled as the program is shipped, so that it shares the program's build cache.
SHIPPED := CGO_ENABLED=0 GOFLAGS='$(shell $(GO) env GOFLAGS) -trimpath'

# With a directory in FAILOVERD_COVER, the program counts which statements run. See .ci/cover.
COVERED := -tags cover -cover -covermode=atomic -coverpkg=./cmd/...,./internal/...

TESTS = GO='$(GO)' .ci/test

# What only tests reach and is meant for them: their packages, the store in memory, tables that tests hold against the
# documents, sets of GTIDs in a word, and the formats that keep secrets out of whatever prints them.
FOR_TESTS := ^internal/test/|^internal/object/memory|: (DefaultTiming|Requirements|Must|Options\.(Go)?String)$$

.PHONY: help build demo quick test lint check formatted test-all test-long test-hosts upgrade cover sim faults soak bench \
	release package screenshots clean

help:
	@awk -F ':.*## ' '/^##@ / {printf "%s%s\n", n++ ? "\n" : "", substr($$0, 5)} \
		/^[a-z -]+:.*## / {printf "  make %-12s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

##@ Every day

build: ## build bin/failoverd
	$(SHIPPED) $(GO) build $(if $(FAILOVERD_COVER),$(COVERED)) -ldflags '-s -w -X main.version=$(VERSION)' -o $(BIN) ./cmd/failoverd

demo: build ## a whole deployment on this machine, to break (fetches MySQL on the first run)
	@bin/failoverd demo

quick: formatted ## for each commit: format, and the short tests of the changed packages; SINCE=commit looks further back
	@$(TESTS) quick $(SINCE)

test: formatted ## before a merge: every short test, 100 simulated worlds, and a failover and a restore on real MySQL
	@$(TESTS) usual

lint: check ## vet, staticcheck, actionlint, and code that nothing or only tests use
	$(SHIPPED) $(TOOL) staticcheck ./...
	$(SHIPPED) $(TOOL) actionlint -shellcheck= .github/workflows/*.yml
	@dead=$$($(SHIPPED) $(TOOL) deadcode -test -filter 'failoverd/(cmd|internal)' ./...); \
	[ -z "$$dead" ] || { echo "$$dead"; exit 1; }
	@dead=$$($(SHIPPED) $(TOOL) deadcode -filter 'failoverd/(cmd|internal)' ./... | sed -E '\%$(FOR_TESTS)%d'); \
	[ -z "$$dead" ] || { echo 'only tests use this; connect it, remove it, or add it to FOR_TESTS:'; echo "$$dead"; exit 1; }

check: formatted
	$(SHIPPED) $(GO) vet ./...

formatted:
	@unformatted=$$(gofmt -l .); \
	[ -z "$$unformatted" ] || { echo "not as gofmt would have it:"; echo "$$unformatted"; exit 1; }

##@ Longer tests

test-all: ## the race detector, the browser, end-to-end tests on MySQL 8.4, 2,000 worlds (needs micromamba and a C compiler)
	@$(TESTS) all

test-long: ## the slow cases, upgrades and mutants (takes hours, needs root and micromamba); RUN=expression chooses
	@$(TESTS) long '$(value RUN)'

test-hosts: ## the scenarios on hosts under systemd (takes hours, needs root); ONLY=expression chooses, ESSENTIAL=1, 2 or 3 a group of CI's
	@$(TESTS) hosts -only '$(value ONLY)' $(if $(ESSENTIAL),-essential $(ESSENTIAL))

upgrade: ## upgrade the last release to this one under load, with failovers on the way
	@$(TESTS) long IsUpgradedUnderLoad

cover: LAYERS = test test-all test-long test-hosts
cover: ## coverage of the product by LAYERS=targets, the built program included; lists the functions that never ran
	@.ci/cover $(LAYERS)

sim: ## simulate SEEDS=n worlds from seed FIRST=k on, on all cores; MODE=liveness breaks something for ever, MODE=sites has two sites
	$(GO) test ./internal/test/sim -run '^TestSeeds$$' -count=1 -timeout 24h -v -seeds=$(SEEDS) -first=$(FIRST) -mode=$(MODE)

faults: RUNS = 75
faults: build ## RUNS=n faults under load on real servers; ONLY= and SEED= choose, DIR= keeps and resumes
	@$(GO) run ./testenv/campaign/faults -runs $(RUNS) -seed $(SEED) -only '$(ONLY)' $(if $(DIR),-dir $(DIR))

soak: FOR = 10m
soak: SHRINK = true
soak: build ## random operations on real servers, judged against a twin; ON=hosts or stage, FOR=10m, SEED=1,2, PLAY=, DIR=: see CONTRIBUTING.md
	@$(SHIPPED) $(GO) run ./testenv/soak/run -on '$(ON)' -seeds $(SEED) -for $(FOR) -first $(FIRST) -only '$(value ONLY)' -play '$(PLAY)' \
		-dir '$(DIR)' -release '$(RELEASE)' -shrink=$(SHRINK) $(if $(LIST),-list)

##@ Benchmarks (leave the machine alone meanwhile)

bench: build ## measure WHAT=name with its flags in ARGS='...'; without WHAT it lists the benchmarks
	@$(GO) run ./testenv/bench $(WHAT) $(value ARGS)

##@ Releases and upkeep

package: VERSION = $(shell sed -nE '/^.. [0-9]/{s/^.. ([0-9.]+).*/\1/p;q;}' CHANGELOG.md)
package: ## the .deb and .rpm for this machine's processor, into dist/
	PACKAGES_ONLY=1 packaging/build '$(VERSION)' dist "$$($(GO) env GOHOSTARCH)"
	@ls dist/*.deb dist/*.rpm

release: ## packages, tarballs, container images, checksums and bills of materials of VERSION=1.2.3, built twice, into dist/
	packaging/release '$(VERSION)' dist

screenshots: ## pictures of the control panel for the manual, into docs/images
	@mkdir -p docs/images
	$(GO) test ./internal/panel -run '^TestScreenshots$$' -count=1 -screenshots $(CURDIR)/docs/images

clean: ## remove what was built; the private MySQL stays in the user's cache directory
	rm -rf bin dist coverage.out
