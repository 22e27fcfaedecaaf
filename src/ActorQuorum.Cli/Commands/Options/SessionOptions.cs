using System.CommandLine;
using ActorQuorum.Cli.Locks;

namespace ActorQuorum.Cli.Commands.Options;

/// <summary>The <c>--ttl</c> option of <c>lock</c> and <c>elect</c>.</summary>
internal sealed class SessionOptions
{
    private readonly DurationOption _timeToLive = new(
        "--ttl", "The TTL of the lease, which is how long other clients must wait if this process dies",
        TimeSpan.FromSeconds(10), min: TimeSpan.FromSeconds(2));

    public void AddTo(Command command) => command.Add(_timeToLive);

    /// <summary>Without a value, the key has the name of this process.</summary>
    public LeaseSession Create(ParseResult parsed, ClientOptions client, string subject, string? value = null)
    {
        var timeToLive = _timeToLive.GetValue(parsed);
        var limit = client.Timeout(parsed);
        return new(client.Connect(parsed, timeToLive < limit ? timeToLive : limit), new() { Command = (timeToLive, value) }, subject);
    }
}
