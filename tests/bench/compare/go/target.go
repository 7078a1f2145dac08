package main

import (
	"bufio"
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"os"
	"runtime/debug"
	"strconv"
	"sync"
	"time"
)

const scheduledHeader = "X-Chronos-Scheduled-Time"

type arrival struct {
	Path      string `json:"path"`
	Scheduled string `json:"scheduled"`
	Micros    int64  `json:"micros"`
}

var (
	arrivals     = make([]arrival, 0, 200_000)
	arrivalsLock sync.Mutex
	okResponse   = []byte("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
)

// runTarget listens on several loopback addresses and prints their URLs. It then responds to the
// input lines "count" and "arrivals". Each line of output is JSON.
func runTarget(protocol, hosts, certificateFile string) {
	debug.SetGCPercent(400) // the target shares the CPU with what is measured
	count, err := strconv.Atoi(hosts)
	check(err)
	addresses := make([]net.IP, count)
	for index := range addresses {
		addresses[index] = net.IPv4(127, 0, 0, byte(1+index))
	}
	certificate := createCertificate(addresses, certificateFile)
	var urls []string
	for _, address := range addresses {
		urls = append(urls, listen(protocol, address, certificate))
	}
	output := json.NewEncoder(os.Stdout)
	check(output.Encode(urls))
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		arrivalsLock.Lock()
		received := arrivals
		arrivalsLock.Unlock()
		if input.Text() == "count" {
			check(output.Encode(len(received)))
		} else {
			check(output.Encode(received))
		}
	}
}

// listen starts a server on a free port of the address, and returns its URL.
func listen(protocol string, address net.IP, certificate tls.Certificate) string {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: address})
	check(err)
	config := &tls.Config{Certificates: []tls.Certificate{certificate}}
	switch protocol {
	case "http":
		go acceptHTTP1(listener)
		return "http://" + listener.Addr().String()
	case "https-http1":
		config.NextProtos = []string{"http/1.1"}
		go acceptHTTP1(tls.NewListener(listener, config))
	default:
		server := &http.Server{
			Handler:   http.HandlerFunc(serveHTTP2),
			TLSConfig: config,
			ErrorLog:  log.New(io.Discard, "", 0), // clients drop connections that they do not need
		}
		go func() { check(server.ServeTLS(listener, "", "")) }()
	}
	return "https://" + listener.Addr().String()
}

func record(path, scheduled string) {
	arrivalsLock.Lock()
	defer arrivalsLock.Unlock()
	arrivals = append(arrivals, arrival{path, scheduled, time.Now().UnixMicro()})
}

func serveHTTP2(response http.ResponseWriter, request *http.Request) {
	if request.ProtoMajor != 2 {
		log.Fatalf("the target expected HTTP/2, but the client used %s", request.Proto)
	}
	if _, err := io.Copy(io.Discard, request.Body); err == nil {
		record(request.URL.Path, request.Header.Get(scheduledHeader))
		io.WriteString(response, "ok")
	}
}

func acceptHTTP1(listener net.Listener) {
	for {
		connection, err := listener.Accept()
		check(err)
		go func() {
			defer connection.Close()
			reader := bufio.NewReader(connection)
			for readHTTP1(reader) == nil {
				connection.Write(okResponse)
			}
		}()
	}
}

// readHTTP1 reads and records one request. It parses only what is needed, to save CPU time.
func readHTTP1(reader *bufio.Reader) error {
	line, err := reader.ReadSlice('\n')
	if err != nil {
		return err
	}
	path, scheduled, length := string(bytes.Fields(line)[1]), "", 0
	for len(line) > len("\r\n") {
		if line, err = reader.ReadSlice('\n'); err != nil {
			return err
		}
		name, value, _ := bytes.Cut(line, []byte(":"))
		if bytes.EqualFold(name, []byte("Content-Length")) {
			length, _ = strconv.Atoi(string(bytes.TrimSpace(value)))
		} else if bytes.EqualFold(name, []byte(scheduledHeader)) {
			scheduled = string(bytes.TrimSpace(value))
		}
	}
	if _, err = reader.Discard(length); err == nil {
		record(path, scheduled)
	}
	return err
}

// createCertificate returns a self-signed certificate for the addresses, and writes it to a file.
func createCertificate(addresses []net.IP, file string) tls.Certificate {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(err)
	template := &x509.Certificate{
		SerialNumber:          big.NewInt(1),
		Subject:               pkix.Name{CommonName: "Chronos benchmark"},
		NotBefore:             time.Now().Add(-time.Hour),
		NotAfter:              time.Now().Add(24 * time.Hour),
		IPAddresses:           addresses,
		IsCA:                  true,
		BasicConstraintsValid: true,
	}
	encoded, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	check(err)
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: encoded})
	check(os.WriteFile(file, text, 0o600))
	return tls.Certificate{Certificate: [][]byte{encoded}, PrivateKey: key}
}
