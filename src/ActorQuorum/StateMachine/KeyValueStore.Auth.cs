using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Auth.Stored;
using ActorQuorum.StateMachine.Operations;
using Google.Protobuf;

namespace ActorQuorum.StateMachine;

/// <content>Users and roles. Changing them does not increment the store's revision.</content>
internal sealed partial class KeyValueStore
{
    private volatile AuthState _auth = AuthState.Initial;

    /// <summary>The users and roles after the last applied command. Any thread can read it.</summary>
    public AuthState Auth => _auth;

    private CommandResult ChangeAuth(ReadOnlyMemory<byte> request)
    {
        AuthChange change;
        try
        {
            change = AuthChange.Parser.ParseFrom(request.Span);
        }
        catch (InvalidProtocolBufferException)
        {
            return Refusal.MalformedMessage.At(_revision);
        }

        var next = _auth.Apply(change, out var refusal);
        if (refusal is not null) return refusal.At(_revision);
        _auth = next;
        _view = null;
        return Answer(default);
    }
}
