// Command main takes a lock and does a compare-and-set with the client that oapi-codegen generates. See check.
package main

import (
	"context"
	"log"
	"os"

	"generated/openapi"
)

func main() {
	ctx := context.Background()
	c := must(openapi.NewClientWithResponses(os.Args[1]))
	acquire := func() *openapi.AcquireLockResponse {
		return must(c.AcquireLockWithResponse(ctx, "go", "default", "orders/1",
			&openapi.AcquireLockParams{Lasting: new(true)}, openapi.Acquire{TtlMs: new(int64(600_000))}))
	}
	first, second := acquire(), acquire()
	want(first.JSON200 != nil, first.Body)
	want(second.ApplicationproblemJSON423 != nil, second.Body)

	grant := first.JSON200
	put := func(p openapi.PutKeyParams) *openapi.PutKeyResponse {
		p.Fence, p.Owner = &grant.Fence, &grant.Owner
		return must(c.PutKeyWithResponse(ctx, "go", "default", "orders/1", &p, "paid"))
	}
	created := put(openapi.PutKeyParams{IfNoneMatch: new(openapi.PutKeyParamsIfNoneMatch("*"))})
	want(created.JSON201 != nil, created.Body)
	unchanged := openapi.PutKeyParams{IfMatch: new(created.HTTPResponse.Header.Get("ETag"))}
	won, lost := put(unchanged), put(unchanged)
	want(won.JSON200 != nil && won.JSON200.Version == int64(2), won.Body)
	want(lost.ApplicationproblemJSON412 != nil && lost.ApplicationproblemJSON412.Code == "conflict", lost.Body)

	released := must(c.ReleaseLockWithResponse(ctx, "go", "default", "orders/1",
		&openapi.ReleaseLockParams{Fence: &grant.Fence, Owner: &grant.Owner}))
	want(released.JSON200 != nil, released.Body)
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return v
}

func want(ok bool, body []byte) {
	if !ok {
		log.Panicf("unexpected response: %s", body)
	}
}
