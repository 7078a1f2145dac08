package main

import (
	"bufio"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/robfig/cron/v3"
)

const connectionsPerHost = 100

var client = &http.Client{Transport: &http.Transport{
	MaxConnsPerHost:     connectionsPerHost,
	MaxIdleConnsPerHost: connectionsPerHost,
	ForceAttemptHTTP2:   true,
}}

// runBaseline schedules jobs in memory with robfig/cron. Each input line is a job's schedule, URL
// and body, separated by tabs. An empty line starts the scheduler, which then prints "ready".
func runBaseline() {
	_, err := x509.SystemCertPool() // loaded now, or the first request would have to wait for it
	check(err)
	scheduler := cron.New(cron.WithSeconds(), cron.WithLocation(time.UTC))
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		if input.Text() == "" {
			scheduler.Start()
			scheduler.Entries() // returns once the first fire times have been computed
			fmt.Println("ready")
			continue
		}
		fields := strings.Split(input.Text(), "\t")
		_, err := scheduler.AddFunc(fields[0], func() { post(fields[1], fields[2]) })
		check(err)
	}
}

func post(url, body string) {
	request, err := http.NewRequest(http.MethodPost, url, strings.NewReader(body))
	check(err)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set(scheduledHeader, time.Now().UTC().Format(time.RFC3339))
	response, err := client.Do(request)
	if err != nil {
		log.Print(err)
		return
	}
	io.Copy(io.Discard, response.Body)
	response.Body.Close()
}
