package answer_test

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/follow/answer"
	"github.com/failoverd/failoverd/internal/publish"
)

// feed serves a document with a whole product, one without a writer and one with a slash in its name.
func feed(t *testing.T) *publish.Feed {
	t.Helper()
	key, err := publish.GenerateKey()
	require.NoError(t, err)
	writer := publish.Server{Host: "db1.example.net", Port: 3306, Zone: "a", ServerUUID: "u1"}
	head, err := publish.Render(nil, publish.Input{Products: map[string]publish.Product{
		"shop": {Epoch: 7, State: "healthy", Writer: &writer, Readers: []publish.Server{{Host: "db2.example.net", Port: 3306, Zone: "a"},
			{Host: "fd00::3", Port: 3307, Zone: "b"}}},
		"lost": {Epoch: 3, State: "degraded"},
		"eu/x": {Epoch: 1, State: "healthy", Writer: &writer},
	}}, key, time.Now())
	require.NoError(t, err)
	f := publish.NewFeed()
	f.Set(head)
	return f
}

func ask(handler http.Handler, path, accept string) *httptest.ResponseRecorder {
	request := httptest.NewRequest(http.MethodGet, path, nil)
	request.Header.Set("Accept", accept)
	response := httptest.NewRecorder()
	handler.ServeHTTP(response, request)
	return response
}

func TestHandlerReturnsWriterAndReaders(t *testing.T) {
	handler := answer.Handler(feed(t))
	for _, c := range []struct {
		path   string
		status int
		text   string
	}{
		{"/writer/shop", 200, "db1.example.net:3306"}, // no newline: a program may use it as it is
		{"/writer/eu/x", 200, "db1.example.net:3306"},
		{"/writer/lost", 503, "product lost: no server takes writes now\n"},
		{"/writer/shoop", 404, "product \"shoop\" is not published; there are: eu/x, lost, shop\n"},
		{"/readers/shop", 200, "db2.example.net:3306\n[fd00::3]:3307\n"},
		{"/readers/shop?zone=b", 200, "[fd00::3]:3307\n"},
		{"/readers/shop?zone=c", 200, "db2.example.net:3306\n[fd00::3]:3307\n"}, // a distant one is better than none
		{"/readers/lost", 200, ""},
		{"/", 404, "ask for /writer/PRODUCT, /readers/PRODUCT or /v1/config\n"},
	} {
		response := ask(handler, c.path, "*/*")
		assert.Equal(t, c.status, response.Code, c.path)
		assert.Equal(t, c.text, response.Body.String(), c.path)
	}
	response := ask(handler, "/writer/shop", "")
	assert.Equal(t, "7", response.Header().Get(answer.EpochHeader))
	assert.Equal(t, "1", response.Header().Get(answer.VersionHeader))
	assert.Equal(t, http.StatusServiceUnavailable, ask(answer.Handler(publish.NewFeed()), "/writer/shop", "").Code, "no config yet")
}

func TestHandlerReturnsJSONOnRequest(t *testing.T) {
	handler := answer.Handler(feed(t))
	for path, want := range map[string]string{
		"/writer/shop": `{"product":"shop","epoch":7,"version":1,"writer":{"host":"db1.example.net","port":3306,"zone":"a",` +
			`"serverUuid":"u1"}}`,
		"/readers/shop?zone=b": `{"product":"shop","epoch":7,"version":1,"readers":[{"host":"fd00::3","port":3307,"zone":"b","serverUuid":""}]}`,
		"/readers/lost":        `{"product":"lost","epoch":3,"version":1,"readers":[]}`,
		"/writer/lost":         `{"product":"lost","epoch":3,"version":1,"error":"product lost: no server takes writes now"}`,
	} {
		response := ask(handler, path, "application/json")
		assert.Equal(t, "application/json", response.Header().Get("Content-Type"))
		assert.JSONEq(t, want, response.Body.String(), path)
	}
}

func TestHandlerServesSignedConfigByLongPoll(t *testing.T) {
	f := feed(t)
	handler := answer.Handler(f)
	assert.Equal(t, f.Head().Bytes, ask(handler, "/v1/config", "").Body.Bytes())
	assert.Equal(t, http.StatusNoContent, ask(handler, "/v1/config?after=1&wait=10ms", "").Code)
}
