package studies

import (
	"errors"
	"fmt"
	"slices"

	"ksim/internal/host/kubectl"
	"ksim/internal/ui/cli"
)

// readLiveCluster saves the objects of the cluster that --context names, and makes that file the first input. The
// commands that repeat a run name the file, so they do not depend on what happens to the cluster later.
func (o *WhatifOptions) readLiveCluster(s *cli.Streams) error {
	switch {
	case o.Context == "":
		return nil
	case o.MadeUpNodes != "":
		return errors.New("--nodes: not with --context, whose cluster has nodes of its own")
	case o.Batch.StoresResults() || o.Save.Path != "":
		return errors.New("--context: not with --results, --shard, --kubernetes-job or --save, which need the same objects again later; " +
			"want -f with " + dumpCommandHint)
	}
	text, err := kubectl.Dump(o.Context, s.Err)
	if err != nil {
		return fmt.Errorf("--context %s: %w", o.Context, err)
	}
	path, err := kubectl.Save(o.Context, text)
	if err != nil {
		return fmt.Errorf("--context %s: %w", o.Context, err)
	}
	s.PrintNote("the objects of %s are saved in %s", o.Context, path)
	o.Filename = slices.Insert(o.Filename, 0, path)
	return nil
}
