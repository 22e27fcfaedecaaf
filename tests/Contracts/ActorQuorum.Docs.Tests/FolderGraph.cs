using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Mono.Cecil;
using Mono.Cecil.Cil;

namespace ActorQuorum.Docs.Tests;

/// <summary>A type in one folder of a project that uses a type in another. The root folder is the empty string.</summary>
internal sealed record FolderUse(string From, string To, string User, string Used);

/// <summary>Finds which folders of a project use which, from the compiled code. Constants leave no trace there.</summary>
internal static partial class FolderGraph
{
    private static readonly ConcurrentDictionary<string, IReadOnlyList<FolderUse>> s_graphs = new();

    public static IReadOnlyList<FolderUse> Read(string project) => s_graphs.GetOrAdd(project, ReadAssembly);

    private static IReadOnlyList<FolderUse> ReadAssembly(string project)
    {
        var folders = FindFolders(Repository.SourceProjects[project]);
        var assembly = project == "ActorQuorum.Cli" ? "aq" : project.Replace(".Slim", "");
        using var module = ModuleDefinition.ReadModule(Path.Combine(AppContext.BaseDirectory, $"{assembly}.dll"));
        return
        [
            .. (from type in module.GetTypes()
                let user = NameOf(type)
                where folders.ContainsKey(user)
                from used in GetUsedTypes(type).SelectMany(WithArguments).Select(NameOf)
                where folders.TryGetValue(used, out var folder) && folder != folders[user]
                select new FolderUse(folders[user], folders[used], user, used)).Distinct(),
        ];
    }

    /// <summary>Maps each type to its folder.</summary>
    private static Dictionary<string, string> FindFolders(string root)
    {
        var folders = new Dictionary<string, string>();
        foreach (var file in Directory.EnumerateFiles(root, "*.cs", SearchOption.AllDirectories))
        {
            var folder = Path.GetDirectoryName(Path.GetRelativePath(root, file))!.Replace('\\', '/');
            if (folder.Split('/') is ["bin" or "obj", ..]) continue;
            var text = File.ReadAllText(file);
            foreach (Match type in Declaration().Matches(text)) folders[$"{Namespace().Match(text).Groups[1]}.{type.Groups[1]}"] = folder;
        }

        return folders;
    }

    private static IEnumerable<TypeReference?> GetUsedTypes(TypeDefinition type) =>
    [
        type.BaseType,
        .. type.Interfaces.Select(implemented => implemented.InterfaceType),
        .. type.Fields.Select(field => field.FieldType),
        .. type.Methods.SelectMany(GetSignature),
        .. type.Methods.Where(method => method.HasBody).SelectMany(method => method.Body.Instructions).SelectMany(GetOperands),
    ];

    private static IEnumerable<TypeReference> GetOperands(Instruction code) => code.Operand switch
    {
        TypeReference named => [named],
        GenericInstanceMethod call => [call.DeclaringType, .. call.GenericArguments],
        MemberReference member => [member.DeclaringType],
        _ => [],
    };

    private static IEnumerable<TypeReference> GetSignature(MethodDefinition method) =>
        [method.ReturnType, .. method.Parameters.Select(parameter => parameter.ParameterType)];

    private static IEnumerable<TypeReference> WithArguments(TypeReference? type) => type switch
    {
        null or GenericParameter => [],
        GenericInstanceType generic => [generic.ElementType, .. generic.GenericArguments.SelectMany(WithArguments)],
        TypeSpecification arrayOrReference => WithArguments(arrayOrReference.ElementType),
        _ => [type],
    };

    private static string NameOf(TypeReference type) => type.FullName.Split('/', '`')[0];

    [GeneratedRegex(@"^namespace ([\w.]+);", RegexOptions.Multiline)]
    private static partial Regex Namespace();

    [GeneratedRegex(
        @"^(?:public|internal) (?:[a-z]+ )*(?:class|struct|record|interface|enum|delegate \S+) ([A-Z]\w*)", RegexOptions.Multiline)]
    private static partial Regex Declaration();
}
