using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.Tests.Actors.Routing;

/// <summary>A request with the answer that it got. A second answer fails the test.</summary>
internal class Call : IReplyTo
{
    public const string Read = "read";

    private string _message = "";

    public Call(RequestKind kind, ReadOnlyMemory<byte> payload, int timeoutSeconds = 600, TimeSpan? maxWait = null) =>
        Request = new(kind, Consistency.Linearizable, payload, TimeSpan.FromSeconds(timeoutSeconds), this) { MaxWait = maxWait };

    public Request Request { get; }

    /// <summary>A revision, the text of a refusal, a <see cref="QuorumError"/> or <see cref="Read"/>. Null before the answer.</summary>
    public object? Outcome { get; private set; }

    public Action<CommandResult>? CheckResult { get; init; }

    public void Respond(CommandResult result)
    {
        End((object?)result.Error ?? result.Revision);
        CheckResult?.Invoke(result);
    }

    public void RespondFrom(KeyValueView view) => End(Read);

    public void Fail(QuorumError error, string message)
    {
        _message = message;
        End(error);
    }

    public bool Mentions(string text) => _message.Contains(text, StringComparison.Ordinal);

    public void Receive(ForwardReply reply)
    {
        if (reply.Result is { } result) Respond(result);
        else End((object?)reply.Error ?? Read);
    }

    private void End(object outcome)
    {
        Outcome.ShouldBeNull($"a request gets one response, but {outcome} follows");
        Outcome = outcome;
    }
}
