// Simulated nodes, an observer and a user. Reads a plan as JSON from standard input, and prints counters and samples
// of latencies as a line of JSON five times a second.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"sync"
	"time"
)

var plan struct {
	Kubernetes     bool
	Folder, Listed string
	Nodes          []string
	// The apiserver of the observer and the user, and then of each node.
	URLs []string
	// Full nodes also request tokens, write events, and watch ConfigMaps, Secrets, Services and EndpointSlices.
	Full bool
}

var (
	lock     sync.Mutex
	counters = map[string]int{}
	samples  = map[string][]float64{}
)

func count(name string, by int) { lock.Lock(); counters[name] += by; lock.Unlock() }

func sample(name string, since time.Time) {
	lock.Lock()
	samples[name] = append(samples[name], float64(time.Since(since).Microseconds())/1000)
	lock.Unlock()
}

// total keeps in a counter the sum of a value of all objects of a kind.
func total(c client, k kind, counter string, value func(msg) int) {
	known := map[string]int{}
	c.watch(forever, k, "", "", func(object msg, deleted bool) {
		uid, next := object.text(1, 5), 0
		if !deleted {
			next = value(object)
		}
		if next > known[uid] {
			count(counter+" ever", next-known[uid])
		}
		count(counter, next-known[uid])
		known[uid] = next
	})
}

func one(is bool) int { return map[bool]int{true: 1}[is] }

func observe() {
	c := connect("admin", 0)
	// Fields of the status: 1 observedGeneration, 2 replicas; then those of updated and of ready replicas.
	complete := func(updated, ready int) func(msg) int {
		return func(object msg) int {
			status, wanted := object.at(3), object.at(2).number(1)
			return one(status.number(1) == object.at(1).number(7) && status.number(2) == wanted &&
				status.number(updated) == wanted && status.number(ready) == wanted)
		}
	}
	go total(c, deployments, "complete", complete(3, 4))
	go total(c, statefulSets, "complete", complete(5, 3))
	go total(c, slices, "endpoints", func(slice msg) (ready int) {
		for _, endpoint := range slice.all(2) {
			ready += endpoint.at(2).number(1) * one(slice.text(1, 3) != "default")
		}
		return
	})
	go total(c, nodes, "tainted", func(node msg) int { return one(node.at(2, 5) != nil) })
	go total(c, nodes, "lost", func(node msg) (lost int) {
		for _, condition := range node.at(3).all(4) {
			lost += one(condition.text(1) == "Ready" && condition.text(2) == "Unknown")
		}
		return
	})
}

// probe begins a request in each interval, whether or not the last one has ended.
func probe(name string, interval time.Duration, request func(client) (msg, error)) {
	c, open := connect("user", 0), make(chan bool, 200)
	for range time.Tick(interval) {
		open <- true
		go func() {
			began := time.Now()
			if _, err := request(c); err == nil {
				sample(name, began)
			}
			<-open
		}()
	}
}

func main() {
	input := json.NewDecoder(os.Stdin)
	if err := input.Decode(&plan); err != nil {
		panic(err)
	}
	observe()
	go probe("get", 100*time.Millisecond, func(c client) (msg, error) { return c.get(pods, "default", "probed") })
	go probe("list", time.Second, func(c client) (msg, error) {
		// From the cache on both sides; with etcd 3.4, kube-apiserver would read the store unless it is told so.
		return c.call(pods, "List", build(1, plan.Listed), "GET", pods.path(plan.Listed)+"?resourceVersion=0", nil)
	})
	go func() {
		for number, name := range plan.Nodes {
			go runNode(name, number+1)
			time.Sleep(10 * time.Millisecond)
		}
	}()
	for range time.Tick(200 * time.Millisecond) {
		lock.Lock()
		counters["watches"], counters["watch events"] = int(watches.Load()), int(received.Load())
		line, _ := json.Marshal(map[string]any{"counters": counters, "samples": samples})
		samples = map[string][]float64{}
		lock.Unlock()
		if _, err := fmt.Println(string(line)); err != nil {
			return
		}
	}
}
