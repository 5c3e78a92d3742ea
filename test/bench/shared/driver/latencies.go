package main

import (
	"math"
	"slices"
	"strconv"
	"sync"
	"time"
)

// bucketGrowth is the ratio between neighboring buckets of a histogram, so a bucket is within about 1% of its samples.
const bucketGrowth = 1.02

// latencies collects samples from several goroutines.
type latencies struct {
	mutex   sync.Mutex
	samples []time.Duration
}

func (l *latencies) add(sample time.Duration) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.samples = append(l.samples, sample)
}

func (l *latencies) sorted() []time.Duration {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return slices.Sorted(slices.Values(l.samples))
}

// summarizeInto adds the figures NAMEMedianMs and NAMEP99Ms, unless there are no samples.
func (l *latencies) summarizeInto(result figures, name string) {
	if sorted := l.sorted(); len(sorted) > 0 {
		result[name+"MedianMs"] = milliseconds(percentile(sorted, 0.5))
		result[name+"P99Ms"] = milliseconds(percentile(sorted, 0.99))
	}
}

// histogram counts the samples by bucket. A bucket's name is its middle in milliseconds.
func (l *latencies) histogram() map[string]int {
	counts := map[string]int{}
	for _, sample := range l.sorted() {
		bucket := math.Round(math.Log(milliseconds(sample)) / math.Log(bucketGrowth))
		counts[strconv.FormatFloat(math.Pow(bucketGrowth, bucket), 'g', 4, 64)]++
	}
	return counts
}

// percentile returns the smallest sample that at least this share of the samples do not exceed.
func percentile(sorted []time.Duration, share float64) time.Duration {
	return sorted[int(math.Ceil(share*float64(len(sorted))))-1]
}
