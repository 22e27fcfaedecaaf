using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;
using System.Text.RegularExpressions;

namespace ActorQuorum.EndToEnd.Tests.Releases.Api;

/// <summary>Lists the environment variables that libraries read or set, by searching their string literals.</summary>
internal static partial class VariableItems
{
    public static IEnumerable<string> List(IEnumerable<string> libraries) =>
        libraries.SelectMany(ReadLiterals).Where(text => Name().IsMatch(text)).Select(name => $"variable {name}");

    private static List<string> ReadLiterals(string library)
    {
        using var file = new PEReader(File.OpenRead(library));
        var metadata = file.GetMetadataReader();
        List<string> literals = [];
        for (var next = metadata.GetNextHandle(default(UserStringHandle)); !next.IsNil; next = metadata.GetNextHandle(next))
            literals.Add(metadata.GetUserString(next));
        return literals;
    }

    [GeneratedRegex("^((AQ|ACTORQUORUM|ETCDCTL)_[A-Z0-9_]+|NO_COLOR)$")]
    private static partial Regex Name();
}
