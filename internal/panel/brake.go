package panel

import (
	"fmt"
	"net/http"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/panel/login"
)

// brakeView is the data of the page for the brake, which stops automatic failovers of all products.
type brakeView struct {
	// Form is true if the user may change the brake, so that the form is shown. Given holds the form's values.
	Form    bool
	Given   api.BrakeRequest
	Modes   []selectOption
	Lengths []selectOption // the choices for how long the setting lasts
	Problem *api.Error     // why the submitted form was refused, or nil
}

var brakePage = page{path: "/brake", template: "brake", title: "Brake", parts: brakeParts, view: func(v *pageRequest) (any, error) {
	if !v.person.Sees("") {
		return nil, api.Errorf(api.Forbidden, "The brake is about all products, and you see some of them.")
	}
	return brakeView{Form: v.person.May(journal.Admin, ""), Given: api.BrakeRequest{Mode: v.now.Brake.Mode}, Modes: brakeModes,
		Lengths: durationOptions}, nil
}}

var brakeModes = []selectOption{
	{string(journal.BrakeWatch), "holds when too many products fail over at once"},
	{string(journal.BrakeOn), "holds every product"},
	{string(journal.BrakeOff), "holds none"},
}

// brakeParts returns the live-updated elements of the page for the brake, which stops automatic failovers of all products.
func brakeParts(v *pageRequest) []livePart {
	if !v.person.Sees("") {
		return nil
	}
	return []livePart{v.receiptPart("/brake", nil), {id: "brake-state", template: "brake-state", view: func() any { return v.now.Brake }}}
}

// describeBrake returns a sentence on the failover brake for the fleet page. It is empty unless the user sees all of several products.
func describeBrake(v *pageRequest) string {
	b := v.now.Brake
	switch {
	case !v.person.Sees("") || len(v.now.Products) < 2:
		return ""
	case b.Holds:
		return fmt.Sprintf("The brake holds: no further product fails over by itself. %s lately.",
			printable.Plural(len(b.Failed), "product")+" failed over")
	case b.Mode == journal.BrakeOff:
		return "The brake is off."
	}
	return "Mass failovers are limited."
}

func (p *panel) handleSetBrake(w http.ResponseWriter, r *http.Request) {
	v := p.newPageRequest(r, p.poller.get(r.Context(), 0))
	if err := p.parseForm(w, r); err != nil {
		p.Logger.Warn("panel request refused", "person", v.person.Name, "order", "brake", "from", r.RemoteAddr, "error", err)
		return
	}
	given := api.BrakeRequest{Mode: journal.BrakeMode(r.PostForm.Get("mode")), Reason: r.PostForm.Get("reason"), For: r.PostForm.Get("for"),
		Shorten: r.PostForm.Get("shorten") != ""}
	sent := brakeView{Form: true, Given: given, Modes: brakeModes, Lengths: durationOptionsWith(given.For)}
	if r.PostForm.Has(login.ShowOnly) {
		p.renderPage(w, v, http.StatusOK, brakePage, sent)
		return
	}
	err := error(api.Errorf(api.Forbidden, "The brake takes the role admin for all products. Nothing was changed."))
	if v.person.May(journal.Admin, "") {
		_, err = p.Client.SetBrake(api.OnBehalfOf(r.Context(), v.person.Name), given)
	}
	if err != nil {
		p.Logger.Warn("panel request refused", "person", v.person.Name, "order", "brake", "from", r.RemoteAddr, "error", err)
		sent.Problem = toAPIError(err)
		p.renderPage(w, v, sent.Problem.Status(), brakePage, sent)
		return
	}
	p.Logger.Info("panel request accepted", "person", v.person.Name, "order", "brake")
	p.poller.get(r.Context(), 0) // the next page is to show it
	http.Redirect(w, r, p.receipts.keep(receiptf("The brake was set to %s.", given.Mode), "/brake", p.Now()), http.StatusSeeOther)
}
