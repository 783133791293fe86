package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestSearchOfDocuments(t *testing.T) {
	t.Parallel()
	onEachLayout(t, func(_ *testing.T, s *testNode) {
		const create = `PUT indexes/a%2Fb {"prefixes":["d"],"fields":[{"name":"n","type":"numeric"},{"name":"odd","type":"tag"},
			{"name":"text","type":"text"},{"name":"v","type":"vector","dimensions":2,"metric":"l2","elementType":"float16"}]}`
		s.expect(create, 201, `{"created":true}`)
		s.expect(create, 200, `{"created":false}`)
		s.expect(strings.Replace(create, "l2", "ip", 1), 412, "INDEX_EXISTS")
		for n := range 12 {
			s.expect(fmt.Sprintf(`PUT documents/d%d {"n":%[1]d,"odd":%t,"text":"<b>folds","v":[%[1]d,0.50]}`, n, n%2 == 1), 201, "etag")
		}
		s.expect(`PUT documents/damaged {"n":"text"}`, 201, "etag")
		s.expect(`GET indexes/a%2Fb`, 200, `"keys":12,`)
		s.expect(`GET indexes/a%2Fb`, 200, `"failures":1,"failure":"key \"damaged\": `)
		for _, c := range [][2]string{
			{`{"limit":0}`, `{"total":12,"hits":[]}`},
			{`{"query":"folding","limit":0}`, `"total":12`},
			{`{"query":"folding","verbatim":true}`, `"total":0`},
			{`{"query":"fold","withScores":true,"keysOnly":true}`, `[{"key":"d0","score":0.0`},
			{`{"sortBy":"n","descending":true,"offset":1,"limit":1}`, `[{"key":"d10","value":{"n":10,"odd":false,"text":"<b>folds","v":[10,0.50]}}]`},
			{`{"query":"@n:[$n $n]","parameters":{"n":3},"fields":["odd","as","v","$..n"]}`, `"value":{"odd":true,"v":[3,0.50],"$..n":[3]}}]`},
			{`{"query":"@odd:{$odd}=>[KNN 2 @v $v AS d]","parameters":{"odd":true,"v":[4.5,0.5]},"keysOnly":true}`,
				`{"total":2,"hits":[{"key":"d5","distances":{"d":0.25}},{"key":"d3","distances":{"d":2.25}}]}`},
			{`{"query":"@v:[VECTOR_RANGE 1 $v]=>{$YIELD_DISTANCE_AS: d}","parameters":{"v":[12,0.5]}}`, `"distances":{"d":1},"value":{"n":11,`},
		} {
			s.expect("POST indexes/a%2Fb/search?timeout=30s "+c[0], 200, c[1])
		}
		for _, c := range [][2]string{
			{`{"sort":{"by":[{"field":"n","descending":true}]}}`, `{"n":1},{"n":0}]}`},
			{`{"sort":{"by":[{"field":"n"}]}},{"limit":{"offset":10}}`, `{"rows":[{"n":10},{"n":11}]}`},
			{`{"filter":"@n<2"},{"group":{"by":["text"],"reduce":[{"function":"count"},{"function":"tolist","field":"n","as":"all"}]}}`,
				`{"rows":[{"text":"<b>folds","count":2,"all":[0,1]}]}`},
			{`{"apply":{"expression":"1/3","as":"x"}},{"apply":{"expression":"log(0)"}},{"limit":{"count":1}}`, `[{"x":0.3333333333333333,"log(0)":"-inf"}]`},
		} {
			s.expect(`POST indexes/a%2Fb/aggregate {"steps":[`+c[0]+"]}", 200, c[1])
		}
		s.expect(`POST indexes/a%2Fb/search?db=1 {}`, 404, "INDEX_NOT_FOUND")
		s.expect(`DELETE indexes/a%2Fb`, 200, `{"dropped":true}`)
		s.expect(`DELETE indexes/a%2Fb`, 200, `{"dropped":false}`)
		s.expect(`GET size`, 200, `"13"`)
		s.expect(create, 201, "created")
		s.expect(`DELETE indexes/a%2Fb?keys=delete`, 200, `{"dropped":true}`)
		s.expect(`GET size`, 200, `"1"`)
	})
}

func TestHashesAreFoundAsObjects(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	s.expect(`PUT indexes/i?db=2 {"type":"hash","fields":[{"name":"n","type":"numeric"},{"name":"other","path":"m","type":"numeric"},
		{"name":"v","type":"vector","dimensions":1}]}`, 201, "created")
	s.expect(`PUT elements/%ff?db=2 {"type":"hash","elements":[{"name":"n","value":"1.50"},{"name":"m","value":"+2"},
		{"name":"v","valueBase64":"zczMPQ=="},{"name":"zip","value":"7"},{"name":"raw","valueBase64":"/w=="}]}`, 200, "added")
	s.expect(`POST indexes/i/search?db=2 {}`, 200, `{"keyBase64":"/w==","value":{"n":1.50,"m":2,"v":[0.1],"zip":"7","raw":{"base64":"/w=="}}}`)
	s.expect(`POST indexes/i/search?db=2 {"fields":["other","zip"]}`, 200, `"value":{"other":2,"zip":"7"}`)
}

func TestBinaryFieldNamesStayDistinct(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	s.expect(`PUT indexes/i {"type":"hash","fields":[{"name":"n","type":"numeric"}]}`, 201, "created")
	s.expect(`PUT elements/h {"type":"hash","elements":[{"nameBase64":"/g==","value":"a"},{"nameBase64":"/Q==","value":"b"},
		{"name":"base64:/g==","value":"c"}]}`, 200, "added")
	s.expect(`POST indexes/i/search {}`, 200, `{"base64:/g==":"a","base64:/Q==":"b","base64:YmFzZTY0Oi9nPT0=":"c"}`)
}

func TestAggregationsLoadWholeValuesAndArrays(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	s.expect(`PUT indexes/hashes {"type":"hash","fields":[{"name":"name","type":"text"},{"name":"weight","type":"numeric"}]}`, 201, "created")
	s.expect(`PUT indexes/documents {"fields":[{"name":"n","type":"numeric"}]}`, 201, "created")
	s.expect(`PUT elements/h {"type":"hash","elements":[{"name":"weight","value":"9"},{"name":"zip","value":"7"}]}`, 200, "added")
	s.expect(`PUT documents/d {"n":[2,1,3]}`, 201, "etag")
	for _, c := range []struct{ index, steps, row string }{
		{"hashes", `{"load":{"field":"*"}}`, `{"weight":"9","zip":"7"}`},
		{"hashes", `{"load":{"field":"*"}},{"load":{"field":"weight"}}`, `{"weight":9,"zip":"7"}`},
		{"documents", `{"load":{"field":"*"}}`, `{"$":"{\"n\":[2,1,3]}"}`},
		{"documents", `{"load":{"field":"n"}}`, `{"n":"[2,1,3]"}`},
		{"documents", `{"group":{"by":["n"]}}`, `{"n":1},{"n":2},{"n":3}`},
		{"documents", `{"load":{"field":"$.n","as":"all"}}`, `{"all":"[2,1,3]"}`},
	} {
		s.expect("POST indexes/"+c.index+`/aggregate {"steps":[`+c.steps+"]}", 200, `{"rows":[`+c.row+"]}")
	}
}

func TestInvalidSearchesSayWhatIsWrong(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	s.expect(`PUT indexes/i {"fields":[{"name":"v","type":"vector","dimensions":2}]}`, 201, "created")
	const nearest = `POST indexes/i/search {"query":"*=>[KNN 1 @v $v]","parameters":{"v":`
	for _, c := range [][2]string{
		{`POST indexes/i/search`, "has no body"},
		{`PUT indexes/j {}`, "no fields"},
		{`PUT indexes/j {"type":"list"}`, "use json or hash"},
		{`PUT indexes/j {"fields":[{"name":"f"}]}`, "use tag, numeric"},
		{`PUT indexes/j {"fields":[{"name":"f","type":"tag","noStem":true}]}`, "only a text takes"},
		{`PUT indexes/j {"fields":[{"name":"f","type":"vector"}]}`, "needs dimensions"},
		{`POST indexes/i/search {"qeury":"a"}`, "qeury"},
		{`POST indexes/i/search {"query":"(a"}`, "Syntax error"},
		{`POST indexes/i/search {"descending":true}`, "requires sort_by"},
		{`POST indexes/i/search?timeout=soon {}`, "use a duration"},
		{`POST indexes/i/search ` + strings.Repeat(" ", 1<<20+1), "more than 1048576 bytes"},
		{nearest + `[1]}}`, "has 1 elements, expected 2"},
		{nearest + `"12345678"}}`, "not an array of 2 numbers"},
		{nearest + `[1,"2"]}}`, "array of finite numbers"},
		{`POST indexes/i/aggregate {"steps":[{}]}`, "step 1 is empty"},
		{`POST indexes/i/aggregate {"steps":[{"load":{"field":"*","as":"all"}}]}`, "step 1 loads all fields"},
		{`DELETE indexes/i?keys=true`, "use keep or delete"},
	} {
		s.expect(c[0], 400, c[1])
	}
}
