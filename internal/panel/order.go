package panel

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/panel/login"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// requestForm is the data of the form with which an operator submits a request, such as a switchover.
type requestForm struct {
	// Back is the URL of the product's page.
	Product, Back         string
	Title, About          string // the request's name and description
	Question              string // the label of the choice of a server
	Choices               []serverOption
	Kinds                 []selectOption // the kinds of problem to choose from
	Possible, Lossy       bool           // whether the request can run, and whether it may lose data
	Reason, Length, Named bool           // whether to ask for a reason, a duration and the product's name
	Later                 bool           // whether to ask for a start time
	Lengths               []selectOption // the durations to choose from
	// Preview says what the request would do. OfSession is true if Given names the session that it is about.
	Preview   []string
	OfSession bool
	// Session is what that session does, or nil if it is not known.
	Session *topology.LongSession
	// Ends has a fingerprint of each pause or maintenance that the form shows.
	Ends []string
	// Sent is true if the form is shown again after a submission. It then shows every field, even if the request is impossible.
	Sent bool
	// Problem is the reason why the request was refused or is impossible, or nil.
	Problem *api.Error
	// Given is the user's input. Epoch and Plan are the chain's epoch and the ID of its running plan when the page was rendered.
	Given       requestInput
	Epoch, Plan uint64
}

// serverOption is a server that can be chosen in a request's form, with the result of its dry run.
type serverOption struct {
	Server, Seat, Zone, ZoneClass string // Seat is its role; ZoneClass is the zone's CSS class
	Chosen, Possible              bool
	Reasons, Notes, Lost          []string // why it is refused, the dry run's remarks, and the data at risk
	Help                          string   // advice after a refusal
	// Before is the URL of the form for a request that must come first to make this one possible, or empty.
	Before string
	Steps  []stepView
}

// selectOption is one entry of a form's list of durations or modes.
type selectOption struct{ Value, Text string }

var durationOptions = []selectOption{{"", "until somebody ends it"}, {"30m", "30 minutes"}, {"2h", "2 hours"}, {"8h", "8 hours"},
	{"24h", "1 day"}}

// durationOptionsWith returns the durations that a form offers, plus the given one if it is not among them.
func durationOptionsWith(given string) []selectOption { return withOption(durationOptions, given) }

func withOption(options []selectOption, given string) []selectOption {
	if slices.ContainsFunc(options, func(l selectOption) bool { return l.Value == given }) {
		return options
	}
	return append(slices.Clone(options), selectOption{given, given})
}

// dryRunTimeout limits all dry runs for one form together.
const dryRunTimeout = 5 * time.Second

// requestPage returns the page with the form for one kind of operator request.
func requestPage(o requestKind) page {
	return page{path: "/products/{product}/" + o.name, template: "order", title: o.title, view: func(v *pageRequest) (any, error) {
		if err := v.authorizeRequest(o, false); err != nil {
			return nil, err
		}
		asked := v.URL.Query()
		session, _ := strconv.ParseUint(asked.Get("session"), 10, 64) // the dry run refuses 0
		given := requestInput{Server: asked.Get("server"), Kind: summary.ProblemKind(asked.Get("kind")), Session: session}
		return v.newRequestForm(o, given, nil), nil
	}}
}

// authorizeRequest returns an error if the user's role does not allow the request. Accepting data loss (accept is true) needs the role
// admin.
func (v *pageRequest) authorizeRequest(o requestKind, accept bool) error {
	role := o.role
	if accept {
		role = journal.Admin
	}
	if v.person.May(role, v.PathValue("product")) {
		return nil
	}
	return api.Errorf(api.Forbidden, "%q takes the role %s, and you are %s. Nothing was changed.", o.title, role, v.person.Role)
}

// newRequestForm builds a request's form, filled with the given input. A chosen server stays chosen, even if it no longer qualifies.
func (v *pageRequest) newRequestForm(o requestKind, given requestInput, problem *api.Error) requestForm {
	name := v.PathValue("product")
	p, known := v.product()
	f := requestForm{Product: name, Back: productURL(name), Title: o.title, About: o.about, Question: o.question, Possible: true,
		Reason: o.reason, Length: o.length, Later: o.later, Named: o.named, Lengths: durationOptionsWith(given.Length), Lossy: given.Accept,
		Sent: v.Method == http.MethodPost, Problem: problem, Given: given, Epoch: p.Epoch}
	if p.Open != nil {
		f.Plan = p.Open.Plan.ID
	}
	if o.problem {
		f.Kinds, f.Lengths = v.kindOptions(p, given.Kind), withOption(ackDurations, given.Length)
	}
	if f.OfSession = o.ofSession; o.preview != nil && problem == nil && known && v.authorizeRequest(o, false) == nil {
		ctx, cancel := context.WithTimeout(api.OnBehalfOf(v.Context(), v.person.Name), dryRunTimeout)
		defer cancel()
		var err error
		given.Product = name
		if f.Preview, err = o.preview(ctx, v.Client, given); err != nil {
			f.Possible, f.Problem = false, toAPIError(err)
		} else if o.ofSession {
			f.Session = v.listedSession(ctx, name, given.Server, given.Session)
		}
	}
	if o.ends != nil {
		for _, held := range o.ends(p) {
			f.Ends = append(f.Ends, fingerprint(held))
			if o.servers == nil { // else the dry runs name it
				f.Preview = append(f.Preview, "this ends "+held)
			}
		}
	}
	if o.servers == nil {
		if against := o.whyImpossible(p); against != "" && problem == nil {
			f.Possible, f.Problem = false, &api.Error{Message: against}
		}
		return f
	}
	if known && v.authorizeRequest(o, false) == nil {
		f.Choices = v.dryRunServers(o, p)
	}
	f.Lossy = f.Lossy || slices.ContainsFunc(f.Choices, func(c serverOption) bool { return len(c.Lost) > 0 })
	chosen := slices.IndexFunc(f.Choices, func(c serverOption) bool { return c.Possible })
	f.Possible = chosen >= 0
	if given.Server != "" || f.Sent {
		chosen = slices.IndexFunc(f.Choices, func(c serverOption) bool { return c.Server == given.Server && (c.Possible || f.Sent) })
	}
	if chosen < 0 && f.Sent && given.Server != "" {
		chosen, f.Choices = len(f.Choices), append(f.Choices, serverOption{Server: given.Server})
	}
	if chosen >= 0 {
		f.Choices[chosen].Chosen = true
	}
	return f
}

// dryRunServers dry-runs the request for each eligible server in parallel, and returns the form's choices.
func (v *pageRequest) dryRunServers(o requestKind, p product) []serverOption {
	ctx, cancel := context.WithTimeout(api.OnBehalfOf(v.Context(), v.person.Name), dryRunTimeout)
	defer cancel()
	servers := o.servers(p)
	out := make([]serverOption, len(servers))
	var all sync.WaitGroup
	for i, s := range servers {
		out[i] = serverOption{Server: s.Name, Seat: string(s.Seat), Zone: s.Zone, ZoneClass: zoneClass(s.Zone, v.now.zones)}
		if o.name == "switchover" && s.Outlook().Fits(promote.VerbMakeCandidate) {
			out[i].Before = productURL(p.Name, "raise") + "?server=" + url.QueryEscape(s.Name)
		}
		loses := o.loses && v.person.May(journal.Admin, p.Name)
		all.Go(func() {
			out[i].dryRun(ctx, v.Client, o, loses, requestInput{Product: p.Name, Server: s.Name, DryRun: true})
		})
	}
	all.Wait()
	return out
}

// dryRun tries the request o with the input a, and records in c whether it is possible for this server. If loses is true, it retries a
// refused request with data loss accepted, and records which data would be lost.
func (c *serverOption) dryRun(ctx context.Context, client *api.Client, o requestKind, loses bool, a requestInput) {
	reply, err := o.plan(ctx, client, a)
	if err != nil && loses {
		a.Accept = true
		if lossy, cannot := o.plan(ctx, client, a); cannot == nil && lossy.Plan.Loss != nil {
			c.Reasons, reply, err = refusalReasons(err), lossy, nil
		}
	}
	if err != nil {
		c.Reasons, c.Help = refusalReasons(err), toAPIError(err).Help
		return
	}
	c.Possible, c.Notes, c.Steps = true, reply.Notes, newStepViews(promote.Progress{Plan: reply.Plan})
	if reply.Plan.Loss != nil {
		c.Lost = console.DescribeLoss(reply.Plan.From, reply.Plan.Loss)
		if fence := console.SplitBrainWarning(reply.Plan.From, reply.Plan.Loss); fence != "" {
			c.Lost = append(c.Lost, fence)
		}
	}
}

// refusalReasons returns the reasons that an API error lists, or else its message alone.
func refusalReasons(err error) []string {
	if e := toAPIError(err); len(e.Reasons) > 0 {
		return e.Reasons
	}
	return []string{toAPIError(err).Message}
}

// toAPIError converts any error to an *api.Error.
func toAPIError(err error) *api.Error {
	var wire *api.Error
	switch {
	case errors.As(err, &wire):
		return wire
	case errors.Is(err, api.ErrUnreachable):
		return &api.Error{Code: api.NoQuorum, Message: err.Error()}
	}
	return &api.Error{Code: api.Internal, Message: err.Error()}
}

// maxFormBytes is the size limit of a submitted form.
const maxFormBytes = 64 << 10

// parseForm parses a submitted form. On failure it writes the error response itself, and returns the error.
func (p *panel) parseForm(w http.ResponseWriter, r *http.Request) error {
	r.Body = http.MaxBytesReader(w, r.Body, maxFormBytes)
	err := r.ParseForm()
	if err != nil {
		status := http.StatusBadRequest
		if _, tooLong := errors.AsType[*http.MaxBytesError](err); tooLong {
			status = http.StatusRequestEntityTooLarge
		}
		p.renderErrorStatus(w, r, status, &api.Error{Message: "The form was not understood. Nothing was changed."})
	}
	return err
}

// submitHandler returns the handler that executes a submitted request form. A refusal shows the form again, as it was sent. one is the
// form's page.
func (p *panel) submitHandler(o requestKind, one page) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		v := p.newPageRequest(r, p.poller.get(r.Context(), 0))
		if err := p.parseForm(w, r); err != nil {
			p.logRefusal(v, o, err)
			return
		}
		a, unread := parseRequestInput(r.PostForm, r.PathValue("product"))
		err := cmp.Or(v.checkProductVisible(), v.authorizeRequest(o, a.Accept), v.authorizeAck(a.Kind))
		if err == nil && r.PostForm.Has(login.ShowOnly) {
			p.renderPage(w, v, http.StatusOK, one, v.newRequestForm(o, a, nil))
			return
		}
		var to string
		if err = cmp.Or(err, unread, o.validateInput(a), a.checkButtonTime(r.PostForm.Get("when")), v.checkEnds(o, a)); err == nil {
			to, err = p.submit(api.OnBehalfOf(r.Context(), v.person.Name), o, a)
		}
		if err != nil {
			p.logRefusal(v, o, err)
			problem := *toAPIError(err)
			v = p.newPageRequest(r, p.poller.get(r.Context(), 0))
			if problem.Code == api.Stale {
				problem.Reasons = append(problem.Reasons, v.describeConflict()...)
			}
			p.renderPage(w, v, problem.Status(), one, v.newRequestForm(o, a, &problem))
			return
		}
		p.Logger.Info("panel request accepted", "person", v.person.Name, "order", o.name, "product", a.Product, "server", a.Server)
		p.poller.get(r.Context(), 0) // the next page is to show it
		http.Redirect(w, r, to, http.StatusSeeOther)
	})
}

// submit sends the request to the watchers, and returns the URL of the page that shows its result.
func (p *panel) submit(ctx context.Context, o requestKind, a requestInput) (string, error) {
	if o.do != nil {
		done, err := o.do(ctx, p.Client, a)
		if err != nil {
			return "", err
		}
		return p.receipts.keep(done, productURL(a.Product), p.Now()), nil
	}
	reply, err := o.plan(ctx, p.Client, a)
	switch {
	case err != nil:
		return "", err
	case reply.Plan.ID != 0:
		return "/plans/" + strconv.FormatUint(reply.Plan.ID, 10), nil
	case a.At.IsZero():
		return p.receipts.keep(receiptf("The request was accepted."), productURL(a.Product), p.Now()), nil
	}
	done := receiptf("The switchover to %s was scheduled for %s.", a.Server, topology.FormatTime(a.At))
	return p.receipts.keep(done, productURL(a.Product), p.Now()), nil
}

// logRefusal logs that the user's request of kind o was refused with err.
func (p *panel) logRefusal(v *pageRequest, o requestKind, err error) {
	p.Logger.Warn("panel request refused", "person", v.person.Name, "order", o.name, "product", v.PathValue("product"), "from",
		v.RemoteAddr, "error", err)
}

// parseRequestInput parses the fields of a request form. Even with an error it returns everything that was typed.
func parseRequestInput(filled url.Values, product string) (requestInput, error) {
	a := requestInput{Product: product, Server: filled.Get("server"), Reason: strings.TrimSpace(filled.Get("reason")),
		Length: filled.Get("for"), Accept: filled.Get("accept") != "", Name: strings.TrimSpace(filled.Get("name")),
		Time: strings.TrimSpace(filled.Get("at")), Kind: summary.ProblemKind(filled.Get("kind")),
		Shorten: filled.Get("shorten") != "", Ends: filled["ends"]}
	a.Session, _ = strconv.ParseUint(filled.Get("session"), 10, 64) // the watcher refuses 0
	var err error
	if a.At, err = parseScheduledTime(a.Time); err != nil {
		return a, err
	}
	for name, to := range map[string]*uint64{"epoch": &a.Epoch, "plan": &a.Plan} {
		if *to, err = strconv.ParseUint(filled.Get(name), 10, 64); err != nil {
			return a, api.Errorf(api.BadRequest, "The form is not complete. Nothing was changed.")
		}
	}
	return a, nil
}

// validateInput returns an error that names the first required form field that is missing or wrong.
func (o requestKind) validateInput(a requestInput) error {
	missing := ""
	switch {
	case o.servers != nil && a.Server == "":
		missing = "Choose a server."
	case o.servers != nil && a.Epoch == 0:
		missing = "The form is not complete."
	case o.problem && a.Kind == "":
		missing = "Choose a problem."
	case o.reason && a.Reason == "":
		missing = "Write a reason. Others read it in the history."
	case o.named && a.Name != a.Product:
		missing = fmt.Sprintf("Type %s, the product's name, to confirm.", a.Product)
	}
	if missing == "" {
		return nil
	}
	return &api.Error{Code: api.BadRequest, Message: missing + " Nothing was changed."}
}

// describeConflict says who has changed the master, or is changing it, since the user loaded the form.
func (v *pageRequest) describeConflict() []string {
	p, _ := v.product()
	if p.Open != nil && !p.Open.Plan.Kind.Promotes() {
		return nil // it ends soon, and the refusal names it
	}
	if p.Open != nil {
		return []string{fmt.Sprintf("somebody was faster: %s requested a %s, %q", p.Open.Plan.Actor, p.Open.Plan.Title(), p.Open.Plan.Why)}
	}
	ctx, cancel := context.WithTimeout(v.Context(), anyWatcherTimeout)
	defer cancel()
	entries, err := v.Client.History(ctx, p.Name, 20)
	if err != nil {
		return nil
	}
	for _, e := range slices.Backward(entries) {
		if e.Plan != 0 && e.To != "" && promote.Kind(e.What).Promotes() && e.Result == journal.ResultDone {
			return []string{fmt.Sprintf("somebody was faster: %s requested a %s from %s to %s at %s, %q", e.Actor, e.What, e.From,
				e.To, topology.FormatTime(e.At), e.Why)}
		}
	}
	return nil
}
