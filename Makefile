# `make help` lists the targets that are meant for people: those with a ## comment.

IMAGE        ?= ringkv/ringkv:dev
KUBECONFIG   ?= $(kind_config)
E2E_TIMEOUT  ?= 60m
E2E_ARGS     ?=
BENCH        ?= .
CHAOS_ARGS   ?=
TIME         ?= 10m
ROUNDS       ?= 3
RUN          ?=
VERSION      ?=
VALKEY       ?=
KEY          ?=
DB           ?= https://vuln.go.dev

# The kind cluster's own file: nobody's kubeconfig is touched, whatever KUBECONFIG says outside.
kind_config := $(CURDIR)/build/kubeconfig

# Binaries, tests, the linter and the tools are compiled alike, so each dependency is compiled once, and without a C compiler.
export CGO_ENABLED := 0
export GOFLAGS     := $(sort -trimpath $(shell go env GOFLAGS))

go_build    := go build -ldflags '-s -w'
packages    := go list ./... | grep -v -e /test/e2e -e /test/compat

.DEFAULT_GOAL := help
.PHONY: help build demo test compat compat-packages console-packages sim mixed chaos soak limits fuzz fuzz-lua mutate test-race lint fmt bench bench-compare bench-peers generate golden image e2e release release-check release-push bundle version docker-engine kind-up kind-down kind-load install uninstall vulncheck sbom sign clean

help: ## Show this list
	@awk -F ':.*## ' '/^##@/ {printf "\n%s\n", substr($$0, 5)} /^[a-z0-9-]+:.*## / {printf "  make %-14s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

##@ Without Docker and Kubernetes

build: ## Build kvnode, manager and kvctl into bin/
	@mkdir -p bin
	$(go_build) -o bin/ ./cmd/kvnode ./cmd/manager ./cmd/kvctl

demo: build ## Run a local cluster through growth, a crash and shrinking, under load (about 1 minute)
	bin/kvctl demo

test: ## Run the unit, crash, property and envtest suites (the first run also builds an API server: +8 minutes)
	@assets=$$(hack/envtest) && export KUBEBUILDER_ASSETS="$$assets" RINGKV_SKIPPED="$$(mktemp)" && \
	  trap 'sort "$$RINGKV_SKIPPED"; rm "$$RINGKV_SKIPPED"' EXIT && go test -timeout 20m $$($(packages))
	go -C test/alerts test -count=1 .

sim: ## Run new seeds of the cluster simulation for TIME, such as TIME=8h, or those from FIRST on; fails with a seed and a short schedule
	go test ./test/sim -count=1 -timeout 0 -run Promises -v -budget '$(TIME)' $(if $(FIRST),-first $(FIRST))

mixed: ## Run all kinds of operation at once on a few keys, and check the histories: for TIME in the simulation, then on real processes
	go test ./test/sim -count=1 -timeout 0 -run Promises -v -mixed -budget '$(TIME)' $(if $(FIRST),-first $(FIRST))
	go test ./test/mixed -count=1 -timeout 0 -run Clusters -v -budget '$(TIME)'

fuzz: ## Fuzz every target for TIME, such as TIME=1m; what fails is kept beside the test
	@grep -rnoE --include='*_test.go' '^func Fuzz[A-Za-z]+' internal | sed -E 's|^(.*)/[^/]+:[0-9]+:func (.*)|\1 \2|' | while read -r dir name; do \
	  echo "$$dir $$name" && go test "./$$dir" -run '^$$' -fuzz "^$$name\$$" -fuzztime '$(TIME)' -fuzzminimizetime 1s || exit 1; done

mutate: ## Break the product in named ways, one at a time, and see that a test fails for each; RUN=regexp chooses some
	go run ./hack/mutate -run '$(RUN)'

chaos: ## Break what is around real processes for TIME: kills, cuts, power loss (Linux; best as root)
	go test ./test/chaos -count=1 -timeout 0 -run Promises -v -budget '$(TIME)' $(CHAOS_ARGS)

fuzz-lua: ## Compare PROGRAMS random Lua programs with redis-server, such as PROGRAMS=100000; SEED=n repeats a run
	go test ./internal/kv/lua -run 'RandomProgramsGive|SparseTables' -timeout 0 -lua-programs '$(or $(PROGRAMS),100000)' -lua-seed '$(or $(SEED),$(shell date +%s))'

soak: ## Run a cluster under load, faults and scale events for TIME, such as TIME=30m, and see that nothing grows
	go test ./test/chaos -count=1 -timeout 0 -run Grows -v -budget '$(TIME)' $(CHAOS_ARGS)

limits: ## Hold unequal nodes near their memory and disk limits for TIME; fails on a false refusal or too much resident memory (Linux)
	go test ./test/chaos -count=1 -timeout 0 -run 'Limits/$(RUN)' -v -budget '$(TIME)' $(CHAOS_ARGS)

compat: compat-packages console-packages ## Run the tests with redis-cli and client libraries of Go, Python, JavaScript and C, and applications made for Redis (2 minutes)
	go test ./test/compat -count=1 -v

compat-packages:
	@mkdir -p build/compat && cmp -s test/compat/js/package-lock.json build/compat/package-lock.json || { \
	  cp test/compat/js/package*.json build/compat/ && \
	  npm ci --prefix build/compat --no-audit --no-fund --ignore-scripts || { rm -f build/compat/package-lock.json; exit 1; }; }

console-packages: # what checks the console's JavaScript
	@mkdir -p build/console && cmp -s internal/console/package-lock.json build/console/package-lock.json || { \
	  cp internal/console/package*.json build/console/ && \
	  npm ci --prefix build/console --no-audit --no-fund --ignore-scripts || { rm -f build/console/package-lock.json; exit 1; }; }

test-race: ## Run the data path's tests under the race detector, the long ones shortened
	CGO_ENABLED=1 go test -race -short -timeout 20m ./internal/kv/... ./internal/kvctl/load/...

lint: console-packages ## Check style, common mistakes and the allowed import directions
	@linter=$$(hack/tool golangci-lint) && "$$linter" run
	go -C test/bench/etcd vet ./...
	go -C hack/release vet ./...
	build/console/node_modules/.bin/tsc --project internal/console/jsconfig.json
	@buf=$$(hack/tool buf) && cd api && "$$buf" lint && "$$buf" format --diff --exit-code

bench: ## Run the benchmarks; BENCH=pattern chooses some of them
	go test -run='^$$' -bench='$(BENCH)' -benchmem ./internal/...

bench-compare: ## Compare the benchmarks with those of an earlier commit; BASE=commit, else the one before the last change
	BENCH='$(BENCH)' hack/bench-compare $(BASE)

bench-peers: build ## Measure beside Redis and etcd, into docs/performance.md; ONLY=group,... ROUNDS=n TIME=2s VALKEY=program (25 minutes; redis-server must be there)
	@mkdir -p build/bench
	go -C test/bench/etcd build -o '$(CURDIR)/build/bench/etcd-load' .
	go build -o build/bench/bench ./test/bench
	@etcd=$$(hack/tool etcd) && build/bench/bench -etcd "$$etcd" -etcd-load build/bench/etcd-load -valkey '$(VALKEY)' -only '$(ONLY)' -rounds '$(ROUNDS)' \
	  $(if $(filter command environment,$(origin TIME)),-time '$(TIME)') $(BENCH_ARGS)

##@ When the code changes

fmt: ## Format the Go code
	@linter=$$(hack/tool golangci-lint) && "$$linter" fmt

generate: build ## Renew the generated code, the CRD, the manager's role, the OpenAPI description and the pages made from it
	@plugins=$$(hack/tool protoc-gen-go protoc-gen-connect-go) && buf=$$(hack/tool buf) && cd api && \
	PATH="$$(dirname $$plugins | uniq):$$PATH" "$$buf" generate
	@generator=$$(hack/tool controller-gen) && \
	"$$generator" object paths=./api/... && \
	"$$generator" crd paths=./api/... output:crd:artifacts:config=config/crd/bases && \
	"$$generator" rbac:roleName=ringkv-manager paths=./internal/controller/... output:rbac:artifacts:config=config/rbac
	@mkdir -p charts/ringkv/crds charts/ringkv/files && cp config/crd/bases/*.yaml charts/ringkv/crds/ && cp config/rbac/role.yaml charts/ringkv/files/ && cp config/policy/statefulsets.yaml charts/ringkv/files/policy.yaml
	go run ./hack/commands > docs/use/commands.md
	go run ./hack/reference bin
	go run ./hack/mutate -doc docs/inside/mutants.md

golden: ## Write the golden files of a new format with this build: GENERATION=10
	go test $$(git ls-files '*/golden_test.go' | grep ^internal/kv/ | xargs dirname | sed 's|^|./|') -count=1 -run 'OfAll|OfThisProtocol|NoField' -args -golden '$(GENERATION)'

clean: ## Delete what was built here; the machine's cache of tools stays
	rm -rf bin build

##@ When a version is published (docs/inside/release.md)

version: ## Write VERSION=v0.2.0 wherever the source says which version it is
	go -C hack/release run . set -version '$(VERSION)'

release: ## Make all files of a release from the last commit, into build/release; VERSION=v0.1.0 if it has no tag, KEY=file signs
	go -C hack/release run . make -out '$(CURDIR)/build/release' -version '$(VERSION)' $(if $(KEY),-key '$(abspath $(KEY))')

release-push: ## Give the release's image to a registry: IMAGE=ghcr.io/ringkv/ringkv
	go -C hack/release run . push -out '$(CURDIR)/build/release' $(if $(filter command environment,$(origin IMAGE)),-image '$(IMAGE)')

release-check: ## Make what this machine can run of a release, and see that all versions agree
	go -C hack/release test ./...
	go -C hack/release run . make -check -out '$(CURDIR)/build/release-check'

bundle: ## Write the bundle for the Operator Lifecycle Manager into build/bundle, and check it
	go run ./hack/bundle build/bundle
	"$$(hack/tool operator-verify)" manifests build/bundle

vulncheck: ## Look for known vulnerabilities that the code can reach, in DB=URL (file:///DIR for a copy)
	@govulncheck=$$(hack/tool govulncheck) && "$$govulncheck" -db '$(DB)' ./...

sbom: build ## Write into build/signed what each program consists of (CycloneDX); needs no network
	@mkdir -p build/signed && cyclonedx=$$(hack/tool cyclonedx-gomod) && for program in kvnode manager kvctl; do \
	  cp "bin/$$program" build/signed/ && "$$cyclonedx" bin -json -output "build/signed/$$program.cdx.json" "build/signed/$$program" || exit 1; done

sign: sbom ## Sign the programs and what they consist of; KEY=file with an SSH key; docs/inside/release.md says how to check it
	@test -n '$(KEY)' || { echo 'say which key: make sign KEY=~/.ssh/id_ed25519' >&2; exit 2; }
	cd build/signed && rm -f SHA256SUMS* && sha256sum * > SHA256SUMS && ssh-keygen -Y sign -f '$(KEY)' -n file SHA256SUMS

##@ With Docker: a real Kubernetes on this machine

docker-engine: ## Install and start a Docker engine (Debian, as root); one that answers is left alone
	hack/kind/engine up

kind-up: ## Start a kind cluster with three workers in three zones, or reuse it
	@hack/kind/up

kind-down: ## Delete the kind cluster
	@hack/kind/down

image: build ## Build the container image; IMAGE names it
	docker build --tag '$(IMAGE)' .

kind-load: kind-up image ## Build the image and give it to the kind cluster's nodes
	hack/kind/load '$(IMAGE)'

e2e: kind-load ## Run the end-to-end suite on the kind cluster; E2E_ARGS go to ginkgo
	@helm=$$(hack/tool helm) && kubectl=$$(hack/tool kubectl) && kind=$$(hack/tool kind) && previous=$$(hack/kind/previous '$(IMAGE)') && store=$$(hack/kind/s3) && \
	KUBECONFIG='$(kind_config)' HELM="$$helm" KUBECTL="$$kubectl" KIND="$$kind" RINGKV_IMAGE='$(IMAGE)' RINGKV_PREVIOUS_IMAGE="$$previous" RINGKV_S3_IMAGE="$$store" \
	go test ./test/e2e -count=1 -timeout '$(E2E_TIMEOUT)' -v -ginkgo.v $(E2E_ARGS)

##@ On the cluster that KUBECONFIG names

install: ## Install or upgrade the operator with helm
	@helm=$$(hack/tool helm) && KUBECONFIG='$(KUBECONFIG)' "$$helm" upgrade --install ringkv charts/ringkv \
	  --namespace ringkv-system --create-namespace --set image.repository='$(firstword $(subst :, ,$(IMAGE)))' \
	  --set image.tag='$(lastword $(subst :, ,$(IMAGE)))' --wait --timeout 2m

uninstall: ## Remove the operator; KVClusters and their definition stay
	@helm=$$(hack/tool helm) && KUBECONFIG='$(KUBECONFIG)' "$$helm" uninstall ringkv --namespace ringkv-system
