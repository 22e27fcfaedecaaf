using System.CommandLine;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Locks;

namespace ActorQuorum.Cli.Commands.Options;

/// <summary>
/// The <c>--ttl</c> option of <c>aq lock</c> and <c>aq elect</c>, and the factory for the lease-backed session with which they hold a lock
/// or leadership.
/// </summary>
internal sealed class SessionOptions : IOptionGroup
{
    private readonly DurationOption _timeToLive = new(
        "--ttl", "The TTL of the lease, which is how long other clients must wait if this process dies",
        TimeSpan.FromSeconds(10), min: TimeSpan.FromSeconds(2));

    public IEnumerable<Symbol> Symbols => [_timeToLive];

    /// <summary>
    /// Creates the session. <paramref name="subject"/> names the lock or election in messages. <paramref name="value"/> is stored in the
    /// session's key, and defaults to the name of this process.
    /// </summary>
    public LeaseSession Create(ParseResult parsed, ClientOptions client, string subject, string? value = null)
    {
        var timeToLive = _timeToLive.GetValue(parsed);
        var limit = client.Timeout(parsed);
        return new(client.Connect(parsed, timeToLive < limit ? timeToLive : limit), new() { CliOverrides = (timeToLive, value) }, subject);
    }
}
