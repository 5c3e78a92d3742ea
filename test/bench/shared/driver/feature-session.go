package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	featureConnections = 4
	// featureTimeout ends a feature whose server has stopped answering.
	featureTimeout = 5 * time.Minute
)

// featureRequest is the argument of the command "open".
type featureRequest struct {
	Operation string
	// Endpoint is the URL of the member, or of a proxy in front of it.
	Endpoint string
	Clients  int
	// Size is the size of the operation's input, in the operation's own unit.
	Size    int
	HasAuth bool
}

// featureLoad is a prepared operation. Only run is required.
type featureLoad struct {
	// run makes one operation, and checks its result.
	run func(call featureCall) error
	// drain waits for the effects of the operations so far. It is part of the measured time.
	drain func() error
	// verify checks what the operations have left in the store.
	verify func() error
	// figures holds results that the caller reports or compares between the servers.
	figures figures
}

// featureCall is one operation of a load. Its random numbers depend only on the seed, the feature and its number.
type featureCall struct {
	*rand.Rand
	client *clientv3.Client
	number int
	worker int
}

// featureSession keeps one member's model and connections between the features.
type featureSession struct {
	*store
	*model
	featureRequest
	// ctx ends when the open feature is closed.
	ctx    context.Context
	cancel context.CancelFunc
	// admin has a direct connection to the member, with all permissions.
	admin  *clientv3.Client
	pool   []*clientv3.Client
	pools  map[string][]*clientv3.Client
	opened featureLoad
	// calls counts the operations of the open feature, and openings counts the features so far.
	calls, openings int
	isAuthEnabled   bool
}

var featureOperations = map[string]func(*featureSession) (featureLoad, error){
	"get":            (*featureSession).gets,
	"get-large":      (*featureSession).largeGets,
	"get-txn":        (*featureSession).getTransactions,
	"list":           (*featureSession).lists,
	"list-all":       (*featureSession).wholeLists,
	"list-keys":      (*featureSession).keyLists,
	"list-old":       (*featureSession).oldLists,
	"first-by-value": (*featureSession).firstByValue,
	"newest":         (*featureSession).newest,
	"filter":         (*featureSession).filterByRevision,
	"count-all":      (*featureSession).wholeCounts,
	"count-range":    (*featureSession).rangeCounts,
	"compare-range":  (*featureSession).rangeComparisons,

	"put":          (*featureSession).puts,
	"put-large":    (*featureSession).largePuts,
	"put-long-key": (*featureSession).longKeyPuts,
	"put-hot":      (*featureSession).hotPuts,
	"put-txn":      (*featureSession).putTransactions,
	"delete-range": (*featureSession).rangeDeletes,
	"delete-all":   (*featureSession).wholeDelete,

	"replay":       (*featureSession).replays,
	"create-watch": (*featureSession).watchCreations,
	"events":       (*featureSession).events,

	"mutex":       (*featureSession).mutex,
	"stm":         (*featureSession).stm,
	"lease-cycle": (*featureSession).leaseCycles,
	"grant":       (*featureSession).grants,
	"list-leases": (*featureSession).leaseLists,
	"add-role":    (*featureSession).roleAdditions,
	"login":       (*featureSession).logins,

	"hash":     (*featureSession).hashes,
	"snapshot": (*featureSession).snapshots,
	"compact":  (*featureSession).compaction,
	"status":   (*featureSession).statuses,
	"members":  (*featureSession).memberLists,

	"json-get":       (*featureSession).jsonGets,
	"json-list":      (*featureSession).jsonLists,
	"json-put":       (*featureSession).jsonPuts,
	"json-put-large": (*featureSession).largeJSONPuts,
	"json-events":    (*featureSession).jsonEvents,
	"metrics":        pages("/metrics", "\netcd_server_has_leader 1\n"),
	"health":         pages("/health", `"health":"true"`),
	"readyz":         pages("/readyz", "ok"),

	"reconnect":         reconnections(false),
	"reconnect-resumed": reconnections(true),
}

// serveFeatures runs the commands of `npm run bench -- features`.
func (s *store) serveFeatures() error {
	f := &featureSession{store: s, model: s.newModel(), pools: map[string][]*clientv3.Client{}, ctx: context.Background()}
	var err error
	if f.admin, err = f.dial(s.endpoint, ""); err != nil {
		return err
	}
	return commands{
		"fill":    func(string) (figures, error) { return figures{}, f.fillPods() },
		"rewrite": func(string) (figures, error) { return figures{}, f.rewritePods() },
		"open":    f.open,
		"run":     f.runCalls,
		"close":   f.close,
		"index":   f.raftIndex,
		"save":    f.saveSnapshot,
		"serves":  f.checkServed,
		"cpu":     readCPUClock,
		"exec":    execute,
	}.serve()
}

// open prepares a feature. Nothing that it does is measured.
func (f *featureSession) open(argument string) (_ figures, err error) {
	f.featureRequest = featureRequest{}
	if err := json.Unmarshal([]byte(argument), &f.featureRequest); err != nil {
		return nil, err
	}
	prepare, ok := featureOperations[f.Operation]
	if !ok {
		return nil, fmt.Errorf("unknown operation %q", f.Operation)
	}
	f.ctx, f.cancel = context.WithTimeout(context.Background(), featureTimeout)
	f.calls, f.openings = 0, f.openings+1
	if err := f.switchAuth(); err != nil {
		return nil, err
	}
	if f.pool, err = f.sharedPool(); err != nil {
		return nil, err
	}
	f.opened, err = prepare(f)
	return figures{}, err
}

// runCalls makes the given number of operations of the open feature, and returns their time.
func (f *featureSession) runCalls(argument string) (figures, error) {
	count, err := strconv.Atoi(argument)
	if err != nil {
		return nil, err
	}
	first, start := f.calls, time.Now()
	f.calls += count
	err = inParallel(f.Clients, count, func(worker, index int) error {
		number := first + index
		return f.opened.run(featureCall{f.random(f.Operation, number), f.pool[worker%len(f.pool)], number, worker})
	})
	if err == nil && f.opened.drain != nil {
		err = f.opened.drain()
	}
	return figures{"seconds": time.Since(start).Seconds()}, err
}

// close checks the feature's writes, and ends its streams.
func (f *featureSession) close(string) (figures, error) {
	defer func() {
		f.cancel()
		f.ctx = context.Background()
	}()
	if f.opened.verify != nil {
		if err := f.opened.verify(); err != nil {
			return nil, err
		}
	}
	if f.opened.figures == nil {
		return figures{}, f.verifyWrites()
	}
	return f.opened.figures, f.verifyWrites()
}

// raftIndex lets the caller see whether a feature has written anything.
func (f *featureSession) raftIndex(string) (figures, error) {
	status, err := f.ownStatus(f.admin)
	if err != nil {
		return nil, err
	}
	return figures{"index": float64(status.RaftIndex)}, nil
}

// sharedPool returns the connections for the open feature's endpoint and user. Later features use them again.
func (f *featureSession) sharedPool() (_ []*clientv3.Client, err error) {
	user := ""
	if f.HasAuth {
		user = limitedUser
	}
	if name := user + "@" + f.Endpoint; f.pools[name] == nil {
		f.pools[name], err = f.dialMany(featureConnections, user)
	}
	return f.pools[user+"@"+f.Endpoint], err
}

func (f *featureSession) dialMany(count int, user string) ([]*clientv3.Client, error) {
	clients := make([]*clientv3.Client, count)
	return clients, inParallel(featureConnections, count, func(_, index int) (err error) {
		clients[index], err = f.dial(f.Endpoint, user)
		return err
	})
}

// dial returns a client that has connected, and that does not hide a failure behind a retry.
func (f *featureSession) dial(endpoint, user string) (*clientv3.Client, error) {
	tlsConfig, err := f.clientTLS()
	if err != nil {
		return nil, err
	}
	config := clientv3.Config{Endpoints: []string{endpoint}, TLS: tlsConfig, MaxUnaryRetries: 1, Logger: zap.NewNop()}
	if user != "" {
		config.Username, config.Password = user, f.userPassword()
	}
	client, err := clientv3.New(config)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(f.ctx, featureTimeout)
	defer cancel()
	_, err = client.Get(ctx, prefix)
	return client, err
}

// random returns the numbers that the seed gives to one purpose.
func (s *store) random(purpose string, number int) *rand.Rand {
	name := fnv.New64a()
	name.Write([]byte(purpose))
	return rand.New(rand.NewPCG(keyID(number)^s.seed, name.Sum64()))
}

// inParallel runs count tasks on a number of workers. The first error stops the others.
func inParallel(workers, count int, run func(worker, index int) error) error {
	var taken atomic.Int64
	var group sync.WaitGroup
	failures := make([]error, workers)
	for worker := range workers {
		group.Add(1)
		go func() {
			defer group.Done()
			for index := int(taken.Add(1)) - 1; index < count; index = int(taken.Add(1)) - 1 {
				if failures[worker] = run(worker, index); failures[worker] != nil {
					taken.Store(int64(count))
				}
			}
		}()
	}
	group.Wait()
	return errors.Join(failures...)
}

// expect returns an error unless a result has the expected value.
func expect[T comparable](what string, found, expected T) error {
	if found != expected {
		return fmt.Errorf("%s is %v, expected %v", what, found, expected)
	}
	return nil
}
