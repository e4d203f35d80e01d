// The franz-go producers of forwarding/forwarding-load.ts, which describes the plan and the ledger.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

type producerSpec struct {
	Name, Acks, Codec string
	Idempotent        bool
	Partition         int32
}

type loadPlan struct {
	Bootstrap, Ledger           string
	Topics                      []string
	Burst, PeriodMs, ValueBytes int
	Properties                  struct{ User, Password string }
	Producers                   []producerSpec
}

var acks = map[string]kgo.Acks{"all": kgo.AllISRAcks(), "1": kgo.LeaderAck(), "0": kgo.NoAck()}

var codecs = map[string]kgo.CompressionCodec{
	"none":   kgo.NoCompression(),
	"gzip":   kgo.GzipCompression(),
	"snappy": kgo.SnappyCompression(),
	"lz4":    kgo.Lz4Compression(),
	"zstd":   kgo.ZstdCompression(),
}

func main() {
	var plan loadPlan
	if err := json.Unmarshal([]byte(os.Args[1]), &plan); err != nil {
		log.Fatal(err)
	}
	ledger, err := os.OpenFile(plan.Ledger, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		log.Fatal(err)
	}
	for _, spec := range plan.Producers {
		go produce(plan, spec, ledger)
	}
	select {}
}

func produce(plan loadPlan, spec producerSpec, ledger *os.File) {
	options := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(plan.Bootstrap, ",")...),
		kgo.RequiredAcks(acks[spec.Acks]),
		kgo.ProducerBatchCompression(codecs[spec.Codec]),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		// By default, franz-go would hide a sequence error by starting a new producer epoch.
		kgo.StopProducerOnDataLossDetected(),
	}
	if plan.Properties.User != "" {
		options = append(options, kgo.SASL(plain.Auth{User: plan.Properties.User, Pass: plan.Properties.Password}.AsMechanism()))
	}
	if spec.Acks == "0" {
		// A broker closes the connection when it no longer leads, but franz-go then only reconnects.
		options = append(options, kgo.MetadataMaxAge(5*time.Second))
	}
	if !spec.Idempotent {
		options = append(options, kgo.DisableIdempotentWrite())
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		log.Fatal(err)
	}
	for first := 0; ; first += plan.Burst {
		for _, topic := range plan.Topics {
			for step := range plan.Burst {
				number := first + step
				value := fmt.Appendf(nil, "%-*d", plan.ValueBytes, number)
				record := &kgo.Record{Topic: topic, Partition: spec.Partition, Key: []byte(spec.Name), Value: value}
				client.Produce(context.Background(), record, func(record *kgo.Record, err error) {
					if err != nil {
						fmt.Fprintf(ledger, "%s %s %d failed: %v\n", spec.Name, topic, number, err)
					} else {
						fmt.Fprintf(ledger, "%s %s %d %d\n", spec.Name, topic, number, record.Offset)
					}
				})
			}
		}
		time.Sleep(time.Duration(plan.PeriodMs) * time.Millisecond)
	}
}
