package main

import (
	"context"
	"time"
)

// pacedPut overwrites random keys at a fixed rate. A put's time counts from when it was due.
func (s *store) pacedPut(ctx context.Context) (figures, error) {
	var times latencies
	err := atFixedRate(ctx, s.rate, s.duration, func(ctx context.Context, number int, due time.Time) error {
		_, err := s.connection(number).Put(ctx, s.randomKey(), s.newValue())
		times.add(time.Since(due))
		return err
	})
	result := figures{"valueBytes": float64(len(times.sorted()) * s.valueBytes)}
	times.summarizeInto(result, "put")
	return result, err
}
