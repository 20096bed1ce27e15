package client

import "context"

// withValuesOf returns a context that ends with ctx, and also has the values of a call's context. Work that outlives
// its call uses it, because a TokenSource may take a tenant from those values.
func withValuesOf(call, ctx context.Context) context.Context {
	return valuesContext{ctx, context.WithoutCancel(call)}
}

type valuesContext struct {
	context.Context
	values context.Context // it hides its cancellation, so package context finds that of the embedded one
}

func (c valuesContext) Value(key any) any {
	if value := c.values.Value(key); value != nil {
		return value
	}
	return c.Context.Value(key)
}
