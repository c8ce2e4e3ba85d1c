// Package answer tells programs on the same machine which servers they may write to and read from. The package must not choose a writer
// itself.
//
//	GET /writer/PRODUCT          host:port of the server that takes writes
//	GET /readers/PRODUCT?zone=a  host:port of each server to read from, a line each
//	GET /v1/config               the signed document, as the watchers serve it (see publish.Feed)
//
// A client that accepts application/json gets all published fields of the servers. 404 is for a product that is not
// published, and 503 means that no server takes writes. The list of readers may be empty.
package answer

import (
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/internal/publish"
)

// The response headers.
const (
	EpochHeader   = "Failoverd-Epoch"   // the epoch of the product
	VersionHeader = "Failoverd-Version" // the version of the config
)

// reply is the JSON response of /writer and /readers. Only the requested servers are set.
type reply struct {
	Product string           `json:"product"`
	Epoch   uint64           `json:"epoch"`
	Version uint64           `json:"version"`
	Writer  *publish.Server  `json:"writer,omitempty"`
	Readers []publish.Server `json:"readers,omitzero"`
	Error   string           `json:"error,omitempty"`
	// Products lists the published products. It is set only if the requested product is not among them.
	Products []string `json:"products,omitempty"`
}

// Handler returns the HTTP handler for /writer, /readers and /v1/config. It serves the newest config of feed.
func Handler(feed *publish.Feed) http.Handler {
	mux := http.NewServeMux()
	mux.Handle(publish.FeedPath, feed)
	mux.HandleFunc("GET /writer/{product...}", func(w http.ResponseWriter, r *http.Request) {
		serveProduct(w, r, feed, func(p publish.Product, out *reply) (text, missing string) {
			if p.Writer == nil {
				return "", "no server takes writes now"
			}
			out.Writer = p.Writer
			return addr(*p.Writer), ""
		})
	})
	mux.HandleFunc("GET /readers/{product...}", func(w http.ResponseWriter, r *http.Request) {
		serveProduct(w, r, feed, func(p publish.Product, out *reply) (text, missing string) {
			out.Readers = preferZone(p.Readers, r.URL.Query().Get("zone"))
			for _, s := range out.Readers {
				text += addr(s) + "\n"
			}
			return text, ""
		})
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "ask for /writer/PRODUCT, /readers/PRODUCT or "+publish.FeedPath, http.StatusNotFound)
	})
	return mux
}

// serveProduct responds to a request about one product. pick puts the requested servers into the JSON reply and returns them as plain text,
// or returns in missing why there are none.
func serveProduct(w http.ResponseWriter, r *http.Request, feed *publish.Feed, pick func(publish.Product, *reply) (text, missing string)) {
	w.Header().Set("Cache-Control", "no-store")
	head := feed.Head()
	if head == nil {
		writeResponse(w, r, http.StatusServiceUnavailable, "", reply{Error: "no config has arrived yet"})
		return
	}
	d, name := head.Document, r.PathValue("product")
	w.Header().Set(VersionHeader, strconv.FormatUint(d.Version, 10))
	out := reply{Product: name, Version: d.Version}
	p, published := d.Products[name]
	if !published {
		out.Products = slices.Sorted(maps.Keys(d.Products))
		out.Error = fmt.Sprintf("product %q is not published; there are: %s", name, strings.Join(out.Products, ", "))
		writeResponse(w, r, http.StatusNotFound, "", out)
		return
	}
	w.Header().Set(EpochHeader, strconv.FormatUint(p.Epoch, 10))
	out.Epoch = p.Epoch
	text, missing := pick(p, &out)
	if missing != "" {
		out.Error = fmt.Sprintf("product %s: %s", name, missing)
		writeResponse(w, r, http.StatusServiceUnavailable, "", out)
		return
	}
	writeResponse(w, r, http.StatusOK, text, out)
}

// writeResponse sends out as JSON if the client accepts that, and otherwise text, or out.Error if that is set, as plain text.
func writeResponse(w http.ResponseWriter, r *http.Request, status int, text string, out reply) {
	if status == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", "1")
	}
	if strings.Contains(r.Header.Get("Accept"), "application/json") {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(out) // a reader that went away asks again
		return
	}
	if out.Error != "" {
		text = out.Error + "\n"
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write([]byte(text))
}

// preferZone returns the servers in the zone, or all servers if the zone has none: a distant server is better than no server.
func preferZone(servers []publish.Server, zone string) []publish.Server {
	inside := slices.DeleteFunc(slices.Clone(servers), func(s publish.Server) bool { return s.Zone != zone })
	if zone == "" || len(inside) == 0 {
		return servers
	}
	return inside
}

// addr returns the server's address as HOST:PORT.
func addr(s publish.Server) string { return net.JoinHostPort(s.Host, strconv.Itoa(s.Port)) }
