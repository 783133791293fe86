package ring

import "math"

// zoneLimits returns, by zone, the minimum and maximum number of replicas of one partition, such that replicas are
// spread as evenly as the zones' node counts allow. low and high differ only to accommodate the remainder when rf is
// not a multiple of the number of zones.
func zoneLimits(nodes []int, rf int) (low, high []int) {
	level := 0 // every zone holds min(nodes, level) replicas
	for sumMin(nodes, level+1) <= rf && sumMin(nodes, level+1) > sumMin(nodes, level) {
		level++
	}
	top := level
	if sumMin(nodes, level) < rf {
		top++
	}
	low, high = make([]int, len(nodes)), make([]int, len(nodes))
	for z, n := range nodes {
		low[z], high[z] = min(n, level), min(n, top)
	}
	return low, high
}

func sumMin(values []int, level int) (sum int) {
	for _, v := range values {
		sum += min(v, level)
	}
	return sum
}

// shares returns the part of the slots that each member should hold, from 0 to 1. Shares are proportional to weight, subject to the
// zone limits.
func shares(r *Ring, low, high []int, rf int) []float64 {
	weights := make([]float64, r.zones)
	least, most := make([]float64, r.zones), make([]float64, r.zones)
	for i, m := range r.members {
		weights[r.zone[i]] += float64(max(m.Weight, 1))
	}
	for z := range weights {
		least[z], most[z] = float64(low[z]), float64(high[z])
	}
	zoneShare := waterFill(float64(rf), weights, least, most)

	out := make([]float64, len(r.members))
	for z := range zoneShare {
		var members []int
		var weights, least, most []float64
		for i, m := range r.members {
			if r.zone[i] == z {
				members = append(members, i)
				weights = append(weights, float64(max(m.Weight, 1)))
				least, most = append(least, 0), append(most, 1)
			}
		}
		for i, share := range waterFill(zoneShare[z], weights, least, most) {
			out[members[i]] = share
		}
	}
	return out
}

// waterFill divides total in proportion to weights, within limits: it finds the level at which clamp(level*weight,
// least, most) sums to total.
func waterFill(total float64, weights, least, most []float64) []float64 {
	at := func(level float64, i int) float64 {
		return math.Min(math.Max(level*weights[i], least[i]), most[i])
	}
	low, high := 0.0, 1.0
	for i := range most {
		high = math.Max(high, most[i]/weights[i])
	}
	for range 64 { // bisect to full precision
		middle, sum := (low+high)/2, 0.0
		for i := range weights {
			sum += at(middle, i)
		}
		if sum < total {
			low = middle
		} else {
			high = middle
		}
	}
	out := make([]float64, len(weights))
	for i := range out {
		out[i] = at(high, i)
	}
	return out
}
