package login

import (
	"net/http"
	"net/url"
)

// ShowOnly is the field that marks a form which is resubmitted after a new login. Such a form is shown again, and never executed.
const ShowOnly = "show"

// maxSavedFormBytes is the size limit of a form that is saved across a new login.
const maxSavedFormBytes = 64 << 10

// savedForm is a form that was sent without a session. The login page holds it until the person has logged in again.
type savedForm struct {
	Action string
	Fields url.Values
}

// saveForm returns the form of a request, nil if it has none or comes from another site.
func saveForm(w http.ResponseWriter, r *http.Request) *savedForm {
	r.Body = http.MaxBytesReader(w, r.Body, maxSavedFormBytes)
	if http.NewCrossOriginProtection().Check(r) != nil || r.ParseForm() != nil || len(r.PostForm) == 0 {
		return nil
	}
	r.PostForm.Set(ShowOnly, "1")
	return &savedForm{Action: safeRedirectPath(r.URL.EscapedPath()), Fields: r.PostForm}
}
