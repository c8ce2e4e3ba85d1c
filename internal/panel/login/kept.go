package login

import (
	"net/http"
	"net/url"
)

// ShowOnly is the field that marks a form which is resubmitted after a new login. Such a form is shown again, and never executed.
const ShowOnly = "show"

// maxKept is the size limit of a form that is saved across a new login.
const maxKept = 64 << 10

// keptForm is a form that was sent without a session. The login page holds it until the person has logged in again.
type keptForm struct {
	Action string
	Fields url.Values
}

// keep returns the form of a request, nil if it has none or comes from another site.
func keep(w http.ResponseWriter, r *http.Request) *keptForm {
	r.Body = http.MaxBytesReader(w, r.Body, maxKept)
	if http.NewCrossOriginProtection().Check(r) != nil || r.ParseForm() != nil || len(r.PostForm) == 0 {
		return nil
	}
	r.PostForm.Set(ShowOnly, "1")
	return &keptForm{Action: local(r.URL.EscapedPath()), Fields: r.PostForm}
}
