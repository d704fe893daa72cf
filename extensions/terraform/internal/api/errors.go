package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
)

// Error is a response with a status other than 200.
type Error struct {
	Status int `json:"-"`
	// Class is the name of Warren's error class. It is empty if the response is not the API's.
	Class   string `json:"error"`
	Message string `json:"message"`
	// Path names the invalid value, if there is one.
	Path string `json:"path"`
}

func (e *Error) Error() string { return e.Message }

// IsNotFound reports whether the API itself says that the object does not exist. The 404 of a
// reverse proxy, or of a manager that is too old to know the URL, says nothing about the object.
func IsNotFound(err error) bool {
	return hasClass(err, "NotFound") && !isUnknownURL(err)
}

func isUnknownURL(err error) bool {
	return hasClass(err, "NotFound") && strings.HasPrefix(err.Error(), "no such endpoint")
}

// PathOf returns the path of the value that the cluster rejected, or an empty string.
func PathOf(err error) string {
	var response *Error
	if errors.As(err, &response) {
		return response.Path
	}
	return ""
}

// IsConflict reports whether the object does not have the expected version.
func IsConflict(err error) bool { return hasClass(err, "Conflict") }

// IsAlreadyExists reports whether a request to create an object found one with its name.
func IsAlreadyExists(err error) bool { return hasClass(err, "AlreadyExists") }

// IsInvalid reports whether the cluster rejected a value.
func IsInvalid(err error) bool { return hasClass(err, "InvalidInput") }

// IsUnparsable reports whether the cluster rejected a key or the type of a value, and not its meaning.
func IsUnparsable(err error) bool { return IsInvalid(err) && unparsable.MatchString(err.Error()) }

var unparsable = regexp.MustCompile(`unknown key|has no value|null is not|is not a string`)

// IsDenied reports whether an admission policy denied the change, or its webhook failed.
func IsDenied(err error) bool {
	return hasClass(err, "FailedPrecondition") && strings.HasPrefix(err.Error(), "admission policy ")
}

// IsPrecondition reports whether the current state of other objects forbids the change.
func IsPrecondition(err error) bool { return hasClass(err, "FailedPrecondition") && !IsDenied(err) }

// IsRejection reports whether the cluster evaluated a change and rejected it.
func IsRejection(err error) bool {
	var response *Error
	return IsInvalid(err) || errors.As(err, &response) && response.Status == http.StatusPreconditionFailed
}

// ErrUnavailable means that no manager gave a final response.
var ErrUnavailable = errors.New("no manager completed the request")

// isTransient reports whether a failed attempt may succeed later, or on another manager.
func isTransient(err error) bool {
	var response *Error
	if !errors.As(err, &response) {
		return err != nil
	}
	switch response.Status {
	case http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusBadGateway,
		http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	}
	return false
}

func hasClass(err error, class string) bool {
	var response *Error
	return errors.As(err, &response) && response.Class == class
}

func errorOf(endpoint string, status int, body []byte) *Error {
	found := &Error{Status: status}
	if json.Unmarshal(body, found) != nil || found.Class == "" || found.Message == "" {
		return notTheAPI(endpoint, status)
	}
	return found
}

func notTheAPI(endpoint string, status int) *Error {
	message := fmt.Sprintf("%s responded with status %d, but not as Warren's REST API does", endpoint, status)
	return &Error{Status: status, Message: message}
}
