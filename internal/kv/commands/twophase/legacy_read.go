package twophase

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Before formats.StampedReads, a read without locks takes two rounds.

// ReadVersions returns the request that reads the versions of a participant's keys. Pass its result to ValidatedRead.
func (p *Plan) ReadVersions(at *Participant) Request {
	spec, args := command.WatchCommand(at.Keys)
	return Request{at.Partition, spec, args}
}

// ValidatedRead returns the request that runs a participant's share of a read-only call, provided that none of its keys has changed
// since ReadVersions. If that holds for every participant, all keys had these values between the last ReadVersions and the first
// ValidatedRead, so no locks are needed. Pass its result to SetReads. ok is false if ReadVersions has failed.
func (p *Plan) ValidatedRead(at *Participant, versions Result) (r Request, ok bool) {
	tokens, ok := command.Tokens(versions.Reply, len(at.Keys))
	if !ok {
		return r, false
	}
	watched := slices.Clone(at.watched) // these are the first keys, and their tokens are older
	for i := len(watched); i < len(tokens); i++ {
		watched = append(watched, command.Watched{Key: at.Keys[i], Token: tokens[i]})
	}
	return p.read(at, watched), true
}

func (p *Plan) read(at *Participant, watched []command.Watched) Request {
	spec, args := command.ViewCommand(command.EncodeProgram(watched, p.reads.Commands(at.Partition)), at.Keys)
	return Request{at.Partition, spec, args}
}
