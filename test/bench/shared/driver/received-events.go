package main

import (
	"log"
	"slices"
	"sync"
)

// receivedEvents holds the revisions of one watch's events, so that they can be compared with the acknowledged writes.
type receivedEvents struct {
	mutex sync.Mutex
	// after is the revision after which the watch starts. It is 0 until the watch exists.
	after     int64
	revisions []int64
}

func (r *receivedEvents) startAfter(revision int64) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.after = revision
}

// add ends the run if an event is repeated or out of order.
func (r *receivedEvents) add(revision int64) {
	if newest := r.newest(); revision <= newest {
		log.Fatalf("a watch received revision %d after revision %d", revision, newest)
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.revisions = append(r.revisions, revision)
}

// newest returns the revision that the watch has reached.
func (r *receivedEvents) newest() int64 {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if len(r.revisions) == 0 {
		return r.after
	}
	return r.revisions[len(r.revisions)-1]
}

// missing counts the writes since the start of the watch that have no event.
func (r *receivedEvents) missing(written []int64) (count int) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	for _, revision := range written {
		if _, isReceived := slices.BinarySearch(r.revisions, revision); !isReceived && r.after > 0 && revision > r.after {
			count++
		}
	}
	return count
}

// acknowledgedWrites collects the revisions of the writes that a watch must report.
type acknowledgedWrites struct {
	mutex     sync.Mutex
	revisions []int64
}

func (a *acknowledgedWrites) add(revision int64) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	a.revisions = append(a.revisions, revision)
}

// take returns the revisions since its last call.
func (a *acknowledgedWrites) take() (revisions []int64) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	revisions, a.revisions = a.revisions, nil
	return revisions
}
