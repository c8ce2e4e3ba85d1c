package guard

import (
	"context"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql/datadir"
)

// OptionsReporter tells the leader what the host's option files set, whenever it asks.
type OptionsReporter struct {
	Poll func(context.Context, api.OptionsPoll) (api.OptionsQuestion, error)
	// Read reads the files of the mysqld with this process, after it has taken the variables in handBack out of the copied settings.
	Read func(ctx context.Context, pid int, handBack []string) api.OptionFiles
}

// Run answers the leader until ctx ends.
func (r OptionsReporter) Run(ctx context.Context, dataDir string) {
	r.read(ctx, dataDir, nil) // the first reading is the slowest, and the leader does not wait long
	var poll api.OptionsPoll
	for ctx.Err() == nil {
		var question api.OptionsQuestion
		var err error
		poll.UUID, err = datadir.ServerUUID(dataDir)
		if err == nil {
			question, err = r.Poll(ctx, poll)
		}
		poll = api.OptionsPoll{Answers: question.ID}
		if err != nil { // the guard's own poll logs why no leader answers
			retry.Sleep(ctx, guardPause)
		} else if question.ID != 0 {
			poll.Files = r.read(ctx, dataDir, question.HandBack)
		}
	}
}

func (r OptionsReporter) read(ctx context.Context, dataDir string, handBack []string) api.OptionFiles {
	pid, _ := proc.findMysqld(dataDir) // without it, the usual files are read
	files := r.Read(ctx, pid, handBack)
	files.KeepsExpiry = advanceExpiry(dataDir) == nil
	return files
}
