// A reverse proxy that uses Go's standard library and one thread. It is a baseline for
// `make bench-edge`.
//
// `edge-runtime ADDRESS HOSTS TASK...` serves the host names in the file HOSTS, one per line, and
// forwards requests to the tasks round-robin.
package main

import (
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"runtime"
	"strings"
	"sync/atomic"
)

func main() {
	if len(os.Args) < 4 {
		log.Fatal("usage: edge-runtime ADDRESS HOSTS TASK...")
	}
	runtime.GOMAXPROCS(1)
	hosts := read(os.Args[2])
	tasks := os.Args[3:]
	var turn atomic.Uint64
	proxy := &httputil.ReverseProxy{
		Rewrite: func(request *httputil.ProxyRequest) {
			request.Out.URL.Scheme = "http"
			request.Out.URL.Host = tasks[turn.Add(1)%uint64(len(tasks))]
			request.SetXForwarded()
		},
		// The default keeps only two idle connections per task and reopens all others.
		Transport: &http.Transport{MaxIdleConnsPerHost: 100, DisableCompression: true},
	}
	edge := func(answer http.ResponseWriter, request *http.Request) {
		if !hosts[name(request.Host)] {
			http.NotFound(answer, request)
			return
		}
		proxy.ServeHTTP(answer, request)
	}
	log.Fatal(http.ListenAndServe(os.Args[1], http.HandlerFunc(edge)))
}

func read(path string) map[string]bool {
	text, err := os.ReadFile(path)
	if err != nil {
		log.Fatal(err)
	}
	hosts := map[string]bool{}
	for _, host := range strings.Fields(string(text)) {
		hosts[host] = true
	}
	return hosts
}

func name(host string) string {
	if without, _, err := net.SplitHostPort(host); err == nil {
		host = without
	}
	return strings.ToLower(host)
}
