package rdb

// decompress decodes LZF data. Each chunk starts with a control byte c. If c < 32, c+1 literal bytes follow. Otherwise
// the chunk is a back-reference:
//
//	lllddddd dddddddd:   length lll+2, for lll from 1 to 6; distance ddddd dddddddd + 1
//	111ddddd l dddddddd: length 9+l
func decompress(in []byte, length int) ([]byte, bool) {
	const bestRatio = 264 / 3
	out := make([]byte, 0, min(length, bestRatio*len(in)))
	for len(in) > 0 {
		control := int(in[0])
		in = in[1:]
		if control < 32 {
			n := control + 1
			if n > len(in) || len(out)+n > length {
				return nil, false
			}
			out = append(out, in[:n]...)
			in = in[n:]
			continue
		}
		n := control>>5 + 2
		if n == 9 {
			if len(in) == 0 {
				return nil, false
			}
			n += int(in[0])
			in = in[1:]
		}
		if len(in) == 0 {
			return nil, false
		}
		from := len(out) - (control&31<<8 | int(in[0])) - 1
		in = in[1:]
		if from < 0 || len(out)+n > length {
			return nil, false
		}
		for i := from; i < from+n; i++ { // source and destination may overlap
			out = append(out, out[i])
		}
	}
	return out, len(out) == length
}
