// Errors makes one kind of call with etcd's Go client, and prints "ok" or the error. See errors_test.py.
package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
)

func call(ctx context.Context, client *clientv3.Client, what string, bytes int) (err error) {
	switch what {
	case "put":
		_, err = client.Put(ctx, "job", strings.Repeat("x", bytes))
	case "list":
		_, err = client.Get(ctx, "big/", clientv3.WithPrefix())
	case "put-and-list":
		_, err = client.Txn(ctx).Then(clientv3.OpPut("job", "1"), clientv3.OpGet("big/", clientv3.WithPrefix())).Commit()
	default:
		err = fmt.Errorf("unknown call %q", what)
	}
	return err
}

func main() {
	client, err := clientv3.New(clientv3.Config{Endpoints: os.Args[1:2], DialTimeout: 10 * time.Second})
	if err != nil {
		panic(err)
	}
	count, _ := strconv.Atoi(os.Args[3])
	bytes, _ := strconv.Atoi(os.Args[4])
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	results := make(chan error)
	for i := 0; i < count; i++ {
		go func() { results <- call(ctx, client, os.Args[2], bytes) }()
	}
	text := "ok"
	for i := 0; i < count; i++ {
		if err := <-results; err != nil {
			text = err.Error()
		}
	}
	fmt.Println(text)
}
