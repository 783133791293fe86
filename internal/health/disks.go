package health

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/units"
)

// checkDisks reports the volumes that hang or are much slower than others. If all are slow, the cause is the load or the kind of storage.
func (o Observation) checkDisks() (found []Finding) {
	var hung, slow []string
	hasFast := false
	for _, n := range o.Nodes {
		switch s := n.Status; {
		case s == nil:
		case s.Disk.IsHung():
			hung = append(hung, n.Name)
		case s.Disk.StaysSick():
			slow = append(slow, n.Name)
		case s.Disk.Condition == cluster.DiskFine:
			hasFast = true
		}
	}
	if len(hung) > 0 {
		f := Problemf(DisksSlow, "the disk of %s does not respond", units.List(hung, ", "))
		blocked := o.blockedByDisks()
		f.StopsWrites = len(blocked) > 0
		if f.StopsWrites {
			f.Message += ", so writes fail in " + units.Plural(len(blocked), "partition") + ": " + units.List(blocked, ", ")
		}
		found = append(found, f)
	}
	switch {
	case len(slow) > 0 && hasFast:
		found = append(found, Problemf(DisksSlow, "the disk of %s is much slower than others", units.List(slow, ", ")))
	case len(slow) > 0:
		f := Notef(DisksSlow, "writes wait for the disk of %s, and no node has a fast one", units.List(slow, ", "))
		found = append(found, f.In(AllDisksSlow))
	}
	return found
}

// blockedByDisks returns the partitions in which no write can commit, because the leader's disk or too many voters' disks hang.
func (o Observation) blockedByDisks() (partitions []uint32) {
	isHung := map[cluster.NodeID]bool{}
	for _, n := range o.Nodes {
		if n.Status != nil {
			isHung[n.Status.Node] = n.Status.Disk.IsHung()
		}
	}
	for _, n := range o.Nodes {
		if n.Status == nil {
			continue
		}
		for _, r := range n.Status.Replicas {
			if r.Role == cluster.RoleLeader && (n.Status.Disk.IsHung() || !hasWorkingMajority(r, isHung)) {
				partitions = append(partitions, r.Partition)
			}
		}
	}
	slices.Sort(partitions)
	return slices.Compact(partitions)
}

// hasWorkingMajority reports whether enough of a leader's voters respond to it and can store entries.
func hasWorkingMajority(leader cluster.ReplicaStatus, isHung map[cluster.NodeID]bool) bool {
	working := 0
	for _, v := range leader.Config.Voters {
		isSilent := slices.ContainsFunc(leader.Progress, func(p cluster.Progress) bool { return p.ID == v.ID && !p.Active })
		if !isSilent && !isHung[v.Node] {
			working++
		}
	}
	return working > len(leader.Config.Voters)/2
}
