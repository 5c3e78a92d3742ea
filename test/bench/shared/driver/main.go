// The driver runs one step of a benchmark through etcd's Go client, and prints its figures as JSON.
// It exits with status 1 if a request fails or returns a wrong result.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"log"
	"os"
	"time"
)

// figures holds the results of one step by name.
type figures map[string]float64

var steps = map[string]func(*store, context.Context) (figures, error){
	"fill":        (*store).fill,
	"count":       (*store).count,
	"get":         (*store).randomGet,
	"update":      (*store).update,
	"put":         (*store).put,
	"watched-put": (*store).watchedPut,
	"page":        (*store).page,
	"list":        (*store).namespaceList,
	"compact":     besideWriter((*store).compact),
	"snapshot":    besideWriter((*store).snapshot),
	"hash":        besideWriter((*store).hash),
	"defragment":  besideWriter((*store).defragment),
	"first-read":  (*store).firstRead,

	"advance-log":    (*store).advanceLog,
	"catch-up":       (*store).catchUp,
	"watched-update": (*store).watchedUpdate,
	"paced-put":      (*store).pacedPut,

	"steady-fill":  (*store).steadyFill,
	"steady-count": (*store).steadyCount,
	"steady":       (*store).steady,

	"api-servers-fill": (*store).apiServersFill,
	"api-servers":      (*store).runAPIServers,

	"flood-fill":    (*store).floodFill,
	"flood-puts":    flooding((*flood).puts),
	"flood-lists":   flooding((*flood).lists),
	"flood-watches": flooding((*flood).watches),
	"tenant-put":    (*store).tenantPut,

	"watch-burst": (*store).watchBurst,

	"update-with-watchers": (*store).updateWithWatchers,
	"list-all":             (*store).listAll,
}

// localSteps use none of the store's connections.
var localSteps = map[string]func(*store) error{
	"evict": (*store).evict,
	"relay": (*store).relay,

	"history":          (*store).recordHistory,
	"balanced-history": (*store).recordBalancedHistory,
	"applications":     (*store).recordApplications,

	"crowd":            (*store).runCrowd,
	"bystander":        (*store).bystand,
	"renewals":         (*store).renewLeases,
	"idle-connections": (*store).holdConnections,
	"fan-out":          (*store).fanOut,

	"features": (*store).serveFeatures,
}

// stepTimeout ends a step whose server has stopped answering.
const stepTimeout = 2 * time.Hour

func main() {
	log.SetFlags(0)
	s := &store{}
	flag.StringVar(&s.endpoint, "endpoint", "", "the member's client URL, or several with commas between them")
	flag.IntVar(&s.keys, "keys", 0, "keys in the store")
	flag.IntVar(&s.from, "from", 0, "keys or events that earlier steps have created")
	flag.StringVar(&s.file, "file", "", "where to save the snapshot or the histograms, or the file whose creation ends a flood")
	flag.StringVar(&s.learner, "learner", "", "the client URL of the learner that catches up")
	flag.IntVar(&s.valueBytes, "value-bytes", 0, "size of each value")
	flag.IntVar(&s.compression, "compression", 4, "the factor by which a value compresses; the default is that of Kubernetes objects")
	flag.IntVar(&s.clients, "clients", 1, "concurrent clients")
	flag.DurationVar(&s.duration, "duration", 0, "length of a timed step")
	flag.DurationVar(&s.slice, "slice", 0, "length of the time slices between which a load pauses; 0 never pauses")
	flag.StringVar(&s.folder, "folder", "", "the folder that holds the members' files")
	flag.StringVar(&s.tls.TrustedCAFile, "ca-file", "", "the CA of the members' certificates")
	flag.StringVar(&s.tls.CertFile, "cert-file", "", "the client's certificate")
	flag.StringVar(&s.tls.KeyFile, "key-file", "", "the client's key")
	flag.UintVar(&s.attempts, "attempts", 0, "attempts per request; 0 keeps the client's default")
	flag.Uint64Var(&s.seed, "seed", 0, "the seed of the features' keys, values and order")
	flag.IntVar(&s.rate, "rate", 0, "updates per second of the steady load")
	flag.IntVar(&s.agingUpdates, "aging-updates", 0, "updates that are sent at full speed before the warm-up")
	flag.DurationVar(&s.warmUp, "warm-up", 0, "how long the steady load runs before it is measured")
	flag.IntVar(&s.listRate, "list-rate", 0, "namespace lists per second of the API servers")
	flag.DurationVar(&s.quiet, "quiet", 0, "how long the watches stay open after the steady load")
	flag.DurationVar(&s.compactEvery, "compact-every", 0, "time between the compactions of the steady load")
	flag.DurationVar(&s.compactFirst, "compact-first", 0, "time until the first compaction; 0 means compact-every")
	flag.DurationVar(&s.compactLag, "compact-lag", 0, "age of the revision to which the steady load compacts; 0 means compact-every")
	flag.IntVar(&s.largeKeys, "large-keys", 0, "large objects that the store holds beside those of the steady load")
	flag.IntVar(&s.largeValueBytes, "large-value-bytes", 0, "size of each large object")
	flag.IntVar(&s.largeRate, "large-rate", 0, "updates of large objects per second")
	flag.StringVar(&s.prefix, "prefix", "", "the prefix of the keys whose history is recorded, or that a burst watches")
	flag.StringVar(&s.listen, "listen", "", "the relay's address")
	flag.StringVar(&s.target, "target", "", "the address to which the relay forwards")
	flag.StringVar(&s.echo, "echo", "", "the address at which the relay returns what it receives")
	flag.DurationVar(&s.roundTrip, "round-trip", 0, "the round trip that the relay adds")
	flag.BoolVar(&s.oneEndpoint, "one-endpoint", false, "give each application only one of the endpoints")
	flag.StringVar(&s.user, "user", "", "the applications' user")
	flag.StringVar(&s.password, "password", "", "that user's password")
	flag.Int64Var(&s.keepAliveTTL, "keepalive-ttl", 0, "the TTL in seconds of the lease that each application keeps alive")
	flag.IntVar(&s.shortLeaseRate, "short-lease-rate", 0, "short leases that are granted per second")
	flag.StringVar(&s.renewal, "renewal", "", "when a short lease is renewed: early or late")
	flag.BoolVar(&s.leasesOnFirst, "leases-on-first", false, "grant and renew all short leases through the first member's client")
	flag.IntVar(&s.leaderStreams, "leader-streams", 0, "the number of members that also get raw streams that require a leader")
	flag.Parse()
	if step, ok := localSteps[flag.Arg(0)]; ok {
		if err := step(s); err != nil {
			log.Fatal(err)
		}
		report(figures{})
		return
	}
	step, ok := steps[flag.Arg(0)]
	if !ok {
		log.Fatalf("unknown step %q", flag.Arg(0))
	}
	if err := s.connect(); err != nil {
		log.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), s.warmUp+s.duration+s.quiet+stepTimeout)
	defer cancel()
	result, err := step(s, ctx)
	if err != nil {
		log.Fatal(err)
	}
	report(result)
}

// report prints one line of figures. A step with several phases also calls it after each phase.
func report(result figures) {
	if err := json.NewEncoder(os.Stdout).Encode(result); err != nil {
		log.Fatal(err)
	}
}
