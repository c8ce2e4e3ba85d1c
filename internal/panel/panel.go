// Package panel is the control panel: pages that show every product and give orders. It is a
// client of the watchers' API like any other, so it does nothing that the command line cannot.
//
// A page is a row of pages and a file below templates. What changes by itself on it is
// made of parts: the browser gets each part again when it looks different.
package panel

import (
	"bytes"
	"html/template"
	"net/http"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/klauspost/compress/gzhttp"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/panel/login"
)

// Config holds the panel's API client and settings.
type Config struct {
	// Client asks the watchers. Orders carry the name of the person who is logged in.
	Client *api.Client
	// ServedBy is the ID of the watcher that serves the panel, empty on a person's own machine.
	ServedBy string
	Logger   hclog.Logger
	// Now is time.Now unless a test says otherwise.
	Now func() time.Time

	// leaderWithin, if set, takes the place of the constant.
	leaderWithin time.Duration
}

// panel holds the state that the HTTP handlers of all pages share.
type panel struct {
	Config
	hub      *hub
	parts    *rendered
	readings readings
}

// page defines one page of the panel: its route, its template and the functions that supply its data.
type page struct {
	// path is a pattern of http.ServeMux without method and host.
	path string
	// template is the name of its template; title stands in the browser's title, behind the product's name if it is about one.
	template, title string
	// nav is its word in the navigation, empty when it is not there.
	nav string
	// parts are what changes by itself, in their order on the page; nil when nothing does.
	parts func(*visit) []part
	// view is what else the template shows, nil for nothing. It may take its time: the watchers are asked for it.
	view func(*visit) (any, error)
}

// pages returns all pages, in the order of the navigation.
func pages() []page {
	all := []page{
		{path: "/{$}", template: "fleet", title: "Fleet", nav: "Fleet", parts: fleetParts, view: searched},
		{path: "/machines", template: "machines", title: "Machines", nav: "Machines", parts: machinesParts, view: searched},
		{path: "/products/{product}", template: "product", parts: productParts},
		{path: "/history", template: "history", title: "History", nav: "History", view: historyView},
		{path: "/plans/{plan}", template: "recovery", title: "Recovery", parts: recoveryParts, view: recoveryView},
		{path: "/copies", template: "copies", title: "Backups", nav: "Backups", parts: copiesParts},
		{path: "/config", template: "versions", title: "Published config", nav: "Config", view: versionsView},
		{path: "/web-servers", template: "followers", title: "Web servers", nav: "Web servers", view: followersView},
		{path: "/watchers", template: "watchers", title: "Watchers", nav: "Watchers", parts: watchersParts, view: watchersView},
		brakePage,
		serverPage,
		{path: "/products/{product}/explanation", template: "explanation", title: "Why", view: explanationView},
	}
	for _, o := range orders {
		all = append(all, orderPage(o))
	}
	return all
}

// visit is one HTTP request for a page or its event stream, with the logged-in user and the status snapshot to show.
type visit struct {
	*panel
	*http.Request
	person login.Person
	now    *snapshot
}

// New returns the panel's HTTP handler. It must be wrapped by package login, which identifies the user.
func New(cfg Config) http.Handler {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Logger == nil {
		cfg.Logger = hclog.NewNullLogger()
	}
	p := &panel{Config: cfg, hub: newHub(cfg), parts: newRendered(), readings: newReadings()}
	mux := http.NewServeMux()
	for _, one := range pages() {
		mux.Handle("GET "+one.path, gzhttp.GzipHandler(p.serve(one)))
		if one.parts != nil {
			mux.Handle("GET /live"+one.path, p.live(one))
		}
	}
	mux.Handle("GET /live"+framePath, p.live(page{}))
	mux.HandleFunc("GET /plans/{plan}/report.md", p.report)
	for _, o := range orders {
		one := orderPage(o)
		mux.Handle("POST "+one.path, p.give(o, one))
	}
	mux.HandleFunc("POST /brake", p.setBrake)
	mux.Handle("GET "+login.StaticPath, assets)
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		p.fail(w, r, api.Errorf(api.NotFound, "There is no such page."))
	})
	return http.NewCrossOriginProtection().Handler(mux)
}

// recent is how old the cached status may be when a page is loaded.
const recent = time.Second

func (p *panel) visit(r *http.Request, now *snapshot) *visit {
	return &visit{panel: p, Request: r, person: login.PersonOf(r.Context()), now: now}
}

// sees returns the products that the user may see, the most urgent first.
func (v *visit) sees() []product {
	if len(v.person.Products) == 0 && v.person.Sees("") {
		return v.now.products
	}
	return slices.DeleteFunc(slices.Clone(v.now.products), func(p product) bool { return !v.person.Sees(p.Name) })
}

// product returns the product that the URL names, if it exists and the user may see it.
func (v *visit) product() (product, bool) {
	name := v.PathValue("product")
	if !v.person.Sees(name) {
		return product{}, false
	}
	return v.now.product(name)
}

// partsOf returns the live parts of a page, including those of the layout.
func (v *visit) partsOf(one page) []part {
	parts := v.frameParts()
	if one.parts != nil {
		parts = append(parts, one.parts(v)...)
	}
	return parts
}

// serve returns the handler that renders a whole page.
func (p *panel) serve(one page) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		v := p.visit(r, p.hub.look(r.Context(), recent))
		var view any
		err := v.missingProduct()
		if err == nil && one.view != nil {
			view, err = one.view(v)
		}
		if err != nil {
			p.fail(w, r, err)
			return
		}
		p.show(w, v, http.StatusOK, one, view)
	})
}

// content is the data that a page's template receives.
type content struct {
	// View is what the page's own function returned, Person who looks at it.
	View   any
	Person login.Person
	pieces []piece
}

// Part returns the concatenated HTML of all live parts that the named template rendered.
func (c content) Part(name string) template.HTML {
	var out bytes.Buffer
	for _, piece := range c.pieces {
		if piece.template == name {
			out.WriteString(piece.html)
		}
	}
	return template.HTML(out.String()) // made by our own templates
}

// show renders a page with its view, and writes it to w.
func (p *panel) show(w http.ResponseWriter, v *visit, status int, one page, view any) {
	pieces := p.parts.all(v.now, v.partsOf(one))
	var body bytes.Buffer
	if err := templates.ExecuteTemplate(&body, one.template, content{View: view, Person: v.person, pieces: pieces}); err != nil {
		p.fail(w, v.Request, err)
		return
	}
	p.write(w, v.Request, status, v.frame(one, pieces, body.String()))
}

func (p *panel) write(w http.ResponseWriter, r *http.Request, status int, f frame) {
	var out bytes.Buffer
	name := "layout"
	if r.Header.Get("HX-Request") != "" && !f.Updates { // it goes into a page that is there
		name = "bare"
	}
	if err := templates.ExecuteTemplate(&out, name, f); err != nil {
		p.Logger.Error("panel page failed", "path", r.URL.Path, "error", err)
		http.Error(w, "This page cannot be shown. The watcher's log says why.", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write(out.Bytes()) // a browser that went away asks again
}

// fail writes an error page, with the HTTP status that fits err.
func (p *panel) fail(w http.ResponseWriter, r *http.Request, err error) {
	p.refusal(w, r, errorOf(err).Status(), errorOf(err))
}

func (p *panel) refusal(w http.ResponseWriter, r *http.Request, status int, why *api.Error) {
	var body bytes.Buffer
	if err := templates.ExecuteTemplate(&body, "refusal", why); err != nil {
		panic(err) // plain text always renders
	}
	v, one := p.visit(r, p.hub.look(r.Context(), recent)), page{title: "Not possible"}
	p.write(w, r, status, v.frame(one, p.parts.all(v.now, v.partsOf(one)), body.String()))
}

// missingProduct returns an error if the URL names a product that is unknown or hidden from the user.
func (v *visit) missingProduct() error {
	name := v.PathValue("product")
	switch _, known := v.product(); {
	case known || name == "":
		return nil
	case v.now.at.IsZero():
		return api.Errorf(api.NoQuorum, "No watcher answers, so nothing is known of %q.", name)
	}
	return api.Errorf(api.NotFound, "There is no product %q, or you may not see it.", name)
}
