package binlog

import (
	"context"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// Sweep removes expired snapshots and unreferenced data from store p, but keeps the first snapshot after each gap in its binary log.
func Sweep(ctx context.Context, r *snapshot.Repository, p snapshot.NamedStore, ask snapshot.SweepRequest) (snapshot.SweepReport, error) {
	s, err := readIndex(ctx, r, p, nil)
	if err == nil {
		ask.Gaps, err = s.gaps(ctx)
	}
	if err != nil {
		return snapshot.SweepReport{}, err
	}
	return r.Sweep(ctx, p, ask)
}

// gaps returns where each gapless part of the log begins. It reads only a few segment headers per part, because each header records the
// start of its part (Segment.Run).
func (s *segmentIndex) gaps(ctx context.Context) (gaps []snapshot.LogGap, err error) {
	for timeline := range s.written {
		for ids := s.segmentsOf(timeline); len(ids) > 0; {
			last, found, err := s.lastHeader(ctx, ids)
			if err != nil {
				return nil, err
			}
			if !found || last.Run.Needs.Empty() {
				break
			}
			gaps = append(gaps, snapshot.LogGap{Timeline: timeline, Needs: last.Run.Needs})
			at, err := s.search(ctx, ids, func(header Segment) bool { return header.Run.Needs.Equal(last.Run.Needs) })
			if err != nil {
				return nil, err
			}
			ids = ids[:min(at, len(ids)-1)]
		}
	}
	return gaps, nil
}
