using System.CommandLine;
using System.CommandLine.Parsing;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Client.Calls;
using ActorQuorum.Configuration.Reading;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Commands.Clusters;

/// <summary>Parses the command-line arguments that specify members.</summary>
internal static class MemberSyntax
{
    private const string Scheme = "http://";

    /// <summary>Creates the argument for one or more new members, each written as NAME=PEER or NAME=PEER,CLIENT.</summary>
    public static Argument<AddedMember[]> NewMembers() => new("member")
    {
        Description = "The new member's name, its peer address (for other members) and its client address.",
        HelpName = "NAME=PEER,CLIENT",
        Arity = ArgumentArity.OneOrMore,
        CustomParser = result => [.. result.Tokens.Select(token => Parse(token.Value, result)).OfType<AddedMember>()],
    };

    public static Argument<string[]> ExistingMembers() => new("member")
    {
        Description = "The name of the member, or its ID as shown by `aq members`.",
        HelpName = "NAME|ID",
        Arity = ArgumentArity.OneOrMore,
    };

    public static Argument<string> ExistingMember() => new("member") { Description = ExistingMembers().Description, HelpName = "NAME|ID" };

    public static Option<string?> Address(string name, string description) => new(name)
    {
        Description = description,
        HelpName = "HOST:PORT",
        CustomParser = result =>
        {
            var word = result.Tokens[0].Value;
            if (ToUrl(word) is null)
                result.AddError($"{name}: '{word}' is not a valid address. Use host:port, such as 127.0.0.1:7104.");
            return word;
        },
    };

    /// <summary>Returns an address as a URL, or null if it is invalid.</summary>
    public static string? ToUrl(string address) =>
        EndpointAddress.Parse(address) is { } plain && MembersReader.IsHostAndPort(plain) ? Scheme + plain : null;

    /// <summary>Finds members by name or id.</summary>
    /// <exception cref="CommandFailedException">There is no such member.</exception>
    public static IReadOnlyList<Member> Find(IReadOnlyList<Member> members, IEnumerable<string> words) => [.. words.Select(word =>
        members.FirstOrDefault(member => member.Name == word)
        ?? members.FirstOrDefault(member => member.HasId(word))
        ?? throw new CommandFailedException(
            $"there is no member '{word}'; the members are "
            + $"{string.Join(", ", members.Select(member => member.Name.Length > 0 ? member.Name : Invocation.Show.Id(member.ID)))}."))];

    public static bool HasId(this Member member, string word) => Invocation.Show.Id(member.ID) == word.ToLowerInvariant().TrimStart('0');

    private static AddedMember? Parse(string word, ArgumentResult result)
    {
        if (word.Split('=', 2) is [var name, var addresses] && MembersReader.ValidateName(name) is null)
        {
            var urls = Array.ConvertAll(addresses.Split(','), ToUrl);
            if (urls is [not null] or [not null, not null])
                return new() { Name = name, PeerURL = urls[0], ClientURL = urls.ElementAtOrDefault(1) ?? "" };
        }

        result.AddError($"'{word}' is not a valid member. Use NAME=PEER,CLIENT, such as n4=127.0.0.1:7104,127.0.0.1:2394.");
        return null;
    }
}
