// Result is the receiver of the guide "Save the result of a poll". It writes each session that has ended into a file.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"net/http"
	"os"

	webhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"conclave/client/wire"
)

func main() {
	webhook, err := webhooks.NewWebhook(os.Getenv("WEBHOOK_SECRET"))
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(http.ListenAndServe("127.0.0.1:"+cmp.Or(os.Getenv("PORT"), "3000"), receiver(webhook)))
}

func receiver(webhook *webhooks.Webhook) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var event wire.WebhookEvent
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 4<<20))
		err = errors.Join(err, webhook.Verify(body, r.Header), json.Unmarshal(body, &event))
		if err == nil && event.Data.StateURL != "" {
			body, err = fetchState(r.Context(), event.Data.StateURL)
		}
		if err == nil && event.Type == "session.ended" && !event.Test {
			err = os.WriteFile(event.Data.Session+".json", body, 0o600)
		}
		if err != nil {
			log.Print(err)
			w.WriteHeader(http.StatusInternalServerError) // the servers try again
		}
	}
}

// fetchState returns the whole event, if its state was too large for the delivery.
func fetchState(ctx context.Context, url string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	if token := os.Getenv("CONCLAVE_TOKEN"); token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, errors.New("fetch the state: " + response.Status)
	}
	return io.ReadAll(response.Body)
}
