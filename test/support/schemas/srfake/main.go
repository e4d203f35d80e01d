// Serves the schema registry of franz-go's srfake package, and prints its URL.
package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"
)

func main() {
	imports := flag.Bool("imports", false, "accept a schema with an id, which srfake itself refuses")
	flag.Parse()
	registry := srfake.NewRegistry()
	mux := http.NewServeMux()
	mux.Handle("/", registry.Handler())
	if *imports {
		mux.HandleFunc("POST /subjects/{subject}/versions", importing(registry))
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("http://%s\n", listener.Addr())
	log.Fatal(http.Serve(listener, mux))
}

// Passes an import to SeedSchema, which panics if the id or version is taken or a reference is missing.
func importing(registry *srfake.Registry) http.HandlerFunc {
	return func(response http.ResponseWriter, request *http.Request) {
		subject := request.PathValue("subject")
		body, _ := io.ReadAll(request.Body)
		var given sr.SubjectSchema
		if json.Unmarshal(body, &given) != nil || given.ID == 0 || !isImporting(registry, subject) {
			request.Body = io.NopCloser(bytes.NewReader(body))
			registry.Handler().ServeHTTP(response, request)
			return
		}
		defer func() {
			if problem := recover(); problem != nil {
				response.WriteHeader(http.StatusUnprocessableEntity)
				json.NewEncoder(response).Encode(map[string]any{"error_code": 42205, "message": problem})
			}
		}()
		registry.SeedSchema(subject, given.Version, given.ID, given.Schema)
		json.NewEncoder(response).Encode(map[string]int{"id": given.ID})
	}
}

func isImporting(registry *srfake.Registry, subject string) bool {
	mode := httptest.NewRecorder()
	registry.Handler().ServeHTTP(mode, httptest.NewRequest("GET", "/mode/"+url.PathEscape(subject), nil))
	return strings.Contains(mode.Body.String(), `"IMPORT"`)
}
