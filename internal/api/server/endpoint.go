package server

import (
	"context"
	"reflect"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
)

// endpoint is the handler of a route, and what the OpenAPI document says about its request and its answer.
type endpoint struct {
	handle handlerFunc
	// in and out are the types of the bodies. in is nil for a route that reads none.
	in, out reflect.Type
	query   query
}

// query maps the name of each query parameter to its description in the OpenAPI document.
type query map[string]string

// withQuery returns a copy of e with q, the descriptions of its query parameters for the OpenAPI document.
func (e endpoint) withQuery(q query) endpoint {
	e.query = q
	return e
}

// noBody returns the endpoint of a handler that reads no body, and answers with an Out.
func noBody[Out any](do handlerFunc) endpoint {
	return endpoint{handle: do, out: reflect.TypeFor[Out]()}
}

// withBody returns an endpoint that decodes the request's body and passes it to do, which answers with an Out.
func withBody[Out, In any](do func(context.Context, *call, In) (any, error)) endpoint {
	return withBodyUpTo[Out](maxBody, do)
}

// withBodyUpTo returns an endpoint that decodes a request body of up to limit bytes and passes it to do, which answers with an Out.
func withBodyUpTo[Out, In any](limit int64, do func(context.Context, *call, In) (any, error)) endpoint {
	return endpoint{in: reflect.TypeFor[In](), out: reflect.TypeFor[Out](), handle: func(ctx context.Context, c *call) (any, error) {
		var ask In
		if err := c.decode(&ask, limit); err != nil {
			return nil, err
		}
		return do(ctx, c, ask)
	}}
}

// withClusterMethod adapts a control.Service method that takes a request, and no product name.
func withClusterMethod[In, Out any](do func(context.Context, requests.Caller, In) (Out, error)) endpoint {
	return withBody[Out](func(ctx context.Context, c *call, ask In) (any, error) { return do(ctx, c.caller(), ask) })
}

// withProductMethod adapts a control.Service method that takes a product name and a request.
func withProductMethod[In, Out any](do func(context.Context, requests.Caller, string, In) (Out, error)) endpoint {
	return withBody[Out](func(ctx context.Context, c *call, ask In) (any, error) { return do(ctx, c.caller(), c.product(), ask) })
}

// withAck adapts a control.Service method that takes a product name and a request, and returns only an error. Success gives an api.Ack.
func withAck[In any](do func(context.Context, requests.Caller, string, In) error) endpoint {
	return withBody[api.Ack](func(ctx context.Context, c *call, ask In) (any, error) {
		return api.Ack{OK: true}, do(ctx, c.caller(), c.product(), ask)
	})
}

// withPathAck adapts a control.Service method that takes the path parameter named part, and returns only an error.
func withPathAck(part string, do func(context.Context, requests.Caller, string) error) endpoint {
	return noBody[api.Ack](func(ctx context.Context, c *call) (any, error) {
		return api.Ack{OK: true}, do(ctx, c.caller(), c.request.PathValue(part))
	})
}

// productGetter adapts a control.Service method that takes a product name and only reads.
func productGetter[Out any](read func(context.Context, string) (Out, error)) endpoint {
	return noBody[Out](func(ctx context.Context, c *call) (any, error) { return read(ctx, c.product()) })
}

// callerGetter adapts a control.Service method that takes only the caller, and returns what that caller may see.
func callerGetter[Out any](read func(requests.Caller) Out) endpoint {
	return noBody[Out](func(_ context.Context, c *call) (any, error) { return read(c.caller()), nil })
}

func (h *handler) explain(ctx context.Context, c *call) (any, error) {
	return h.Control.Explain(ctx, c.caller(), c.product())
}
