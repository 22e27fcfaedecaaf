using System.CommandLine;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;
using ActorQuorum.Client.Calls;
using ActorQuorum.Configuration;

namespace ActorQuorum.Cli.Commands.Options;

/// <summary>The common options of commands that talk to a running cluster.</summary>
internal sealed class ClientOptions(OutputFormat defaultFormat) : IOptionGroup
{
    private readonly EndpointOptions _endpoints = new("The nodes' client addresses, in the order to try");

    private readonly DurationOption _timeout = new("--timeout", "How long to keep retrying the endpoints", TimeSpan.FromSeconds(10));

    private readonly Option<string?> _user = UserOption();

    private readonly OutputOption _output = new(defaultFormat);

    /// <summary>
    /// Remembers the ID of the first cluster that responds, so that all clients of a command reject endpoints of any other cluster.
    /// </summary>
    private readonly HomeCluster _home = new();

    // Shared by all clients of a command, so that the password is prompted for only once.
    private Login? _login;

    public IEnumerable<Symbol> Symbols => [_output, .. _endpoints.Symbols, _timeout, _user];

    public static Option<string?> UserOption()
    {
        var option = new Option<string?>("--user")
        {
            Description = $"The user to log in as, if authentication is enabled. "
                + $"The command prompts for PASSWORD if you omit it [default: ${Login.Variable}].",
            HelpName = "NAME[:PASSWORD]",
        };
        option.Validators.Add(result =>
        {
            if (result.Tokens is [var user] && Login.Split(user.Value).Name.Length == 0)
                result.AddError("--user: the name is empty. Pass NAME or NAME:PASSWORD.");
        });
        return option;
    }

    public static Login? GetLogin(string? user) => user is null ? Login.FromEnvironment() : Login.Parse(user);

    public EtcdClient Connect(ParseResult parsed) => Connect(parsed, _timeout.GetValue(parsed));

    /// <summary>
    /// Creates a client whose total timeout overrides <c>--timeout</c>. If the user gave <c>--timeout</c> explicitly, the client also waits
    /// for a node that is not listening yet.
    /// </summary>
    public EtcdClient Connect(ParseResult parsed, TimeSpan timeout) =>
        new(Endpoints(parsed), timeout, _login ??= GetLogin(parsed.GetValue(_user)), _endpoints.LoadTls(parsed), _home)
        {
            WaitsForListener = parsed.GetValue(_timeout) is not null,
        };

    public string[] Endpoints(ParseResult parsed) => _endpoints.GetEndpoints(parsed);

    /// <inheritdoc cref="EndpointOptions.LoadNode"/>
    public NodeOptions LoadNode(ParseResult parsed) => _endpoints.LoadNode(parsed);

    public TimeSpan Timeout(ParseResult parsed) => _timeout.GetValue(parsed);

    public OutputFormat Format(ParseResult parsed) => _output.GetValue(parsed);
}
