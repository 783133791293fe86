package coordinator

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/units"
)

// A rule is proposed instead of longer ones if at least minOwnShare of the commands that it covers need it. One without * undoes the
// spreading of a whole prefix, so it needs minOwnShareOfPrefix, and may group at most maxShareOfPrefix of the keys.
const minOwnShare, minOwnShareOfPrefix, maxShareOfPrefix = 0.05, 0.5, 0.5

// KeyGroupProposal is a key group rule that would keep recent commands within one partition.
type KeyGroupProposal struct {
	Rule string `json:"rule"`
	// Share is the share of the commands that would benefit, from 0 to 1.
	Share   float64           `json:"share"`
	Largest cluster.GroupSize `json:"largestGroup"`
}

// ProposeKeyGroups returns at most one rule for each first segment of the keys, the most useful first. The traffic may be from before
// the current rules, so it proposes none for the segments that those begin with. A status may be nil.
func ProposeKeyGroups(nodes []*cluster.NodeStatus, current ...string) (proposals []KeyGroupProposal) {
	all, byRule := sumRuleTraffic(nodes)
	// A shorter rule also serves the commands of longer ones with the same start, and the longest match would override it.
	served := map[string]bool{}
	for _, rule := range current {
		first, _, _ := strings.Cut(rule, ":")
		served[first] = true
	}
	for _, rule := range slices.Sorted(maps.Keys(byRule)) {
		r, covered := byRule[rule], uint64(0)
		for other, t := range byRule {
			if strings.HasPrefix(other, rule) {
				covered += t.Commands
			}
		}
		first, _, _ := strings.Cut(rule, ":")
		share, own := float64(covered)/float64(all), float64(r.Commands)/float64(covered)
		switch {
		case served[first], covered < minSpanningCommands, share < minSpanningShare, own < minOwnShare, r.Largest == nil:
		case !strings.Contains(rule, "*") && (own < minOwnShareOfPrefix || r.Largest.Share > maxShareOfPrefix):
		default:
			served[first] = true
			proposals = append(proposals, KeyGroupProposal{Rule: rule, Share: share, Largest: *r.Largest})
		}
	}
	slices.SortStableFunc(proposals, func(a, b KeyGroupProposal) int { return cmp.Compare(b.Share, a.Share) })
	return proposals
}

// sumRuleTraffic returns the number of all commands, and the sums for each rule, with the highest estimate of its largest group.
func sumRuleTraffic(nodes []*cluster.NodeStatus) (all uint64, byRule map[string]cluster.RuleTraffic) {
	byRule = map[string]cluster.RuleTraffic{}
	for _, n := range nodes {
		if n == nil || n.MultiSlot == nil {
			continue
		}
		all += n.MultiSlot.Commands
		for _, r := range n.MultiSlot.Rules {
			sum := byRule[r.Rule]
			if r.Commands += sum.Commands; r.Largest == nil || sum.Largest != nil && sum.Largest.Keys > r.Largest.Keys {
				r.Largest = sum.Largest
			}
			byRule[r.Rule] = r
		}
	}
	return all, byRule
}

// String describes the proposal.
func (p KeyGroupProposal) String() string {
	size := "all its groups would be small"
	if l := p.Largest; l.Keys > 0 {
		size = fmt.Sprintf("its largest group would have about %s and %s, which is %s of the keys outside any group",
			units.Plural(int(l.Keys), "key"), units.Bytes(l.Bytes), percent(l.Share))
	}
	return fmt.Sprintf("the key group rule %q would keep %s of recent commands within one partition; %s", p.Rule, percent(p.Share), size)
}

// KeyGroupArguments returns the arguments of kvctl setkeygroups that add the proposals to the current rules, quoted for a shell.
func KeyGroupArguments(current []string, proposals ...KeyGroupProposal) string {
	rules := slices.Clone(current)
	for _, p := range proposals {
		rules = append(rules, p.Rule)
	}
	for i, rule := range rules {
		rules[i] = "'" + strings.ReplaceAll(rule, "'", `'\''`) + "'"
	}
	return strings.Join(rules, " ")
}
