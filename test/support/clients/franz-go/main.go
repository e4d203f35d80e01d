// Reads a topic of one partition with franz-go, and prints "offset key value" per record. See ../franz-go.ts.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

func main() {
	bootstrap := flag.String("bootstrap", "", "a broker")
	topic := flag.String("topic", "", "the topic")
	user := flag.String("user", "", "the SASL/PLAIN user")
	password := flag.String("password", "", "its password")
	last := flag.Int64("last", 0, "the offset at which to stop")
	committed := flag.Bool("committed", false, "read only committed records")
	flag.Parse()
	isolation := kgo.ReadUncommitted()
	if *committed {
		isolation = kgo.ReadCommitted()
	}
	client, err := kgo.NewClient(
		kgo.SeedBrokers(*bootstrap),
		kgo.SASL(plain.Auth{User: *user, Pass: *password}.AsMechanism()),
		kgo.ConsumeTopics(*topic),
		kgo.FetchIsolationLevel(isolation),
	)
	if err != nil {
		log.Fatal(err)
	}
	for offset := int64(-1); offset < *last; {
		fetches := client.PollFetches(context.Background())
		if err := fetches.Err(); err != nil {
			log.Fatal(err)
		}
		for _, record := range fetches.Records() {
			fmt.Printf("%d %s %s\n", record.Offset, record.Key, record.Value)
			offset = record.Offset
		}
	}
}
